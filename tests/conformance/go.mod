module ringmain/conformance

go 1.27

// Newer releases refuse to encode the strings of more than 32,767 bytes that extremes.go sends.
require github.com/twmb/franz-go/pkg/kmsg v1.13.1
