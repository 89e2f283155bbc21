import java.io.*;
import java.nio.file.*;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;
import org.apache.kafka.common.serialization.*;

/** The Java side of tls.py. Reads one command per line, with tabs between its words, and prints one line for each. */
public class Tls {
    public static void main(String[] arguments) throws Exception {
        Security.setProperty("jdk.tls.keyLimits", "AES/GCM/NoPadding KeyUpdate 2^20");
        var input = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
        var output = new PrintStream(System.out, true, "UTF-8");
        for (String line; (line = input.readLine()) != null; ) {
            try {
                output.println(run(line.split("\t")));
            } catch (Exception failure) {
                var text = new StringBuilder();
                for (Throwable each = failure instanceof ExecutionException ? failure.getCause() : failure; each != null; each = each.getCause())
                    text.append(each.getClass().getSimpleName()).append(": ").append(each.getMessage()).append(" ");
                output.println(text.toString().replace('\n', ' '));
            }
        }
    }

    static String run(String[] words) throws Exception {
        return switch (words[0]) {
            case "store" -> store(words[1], words[2], words[3], words[4], words[5], words[6]);
            case "principal" -> SslPrincipalMapper.fromRules(words[2]).getName(certificate(words[1]).getSubjectX500Principal().getName());
            case "transfer" -> transfer(properties(words, 1));
            case "list" -> list(properties(words, 1));
            case "set" -> set(words[1], words[2], properties(words, 3));
            case "secrets" -> secrets(properties(words, 1));
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    static Properties properties(String[] words, int from) {
        var properties = new Properties();
        for (String word : Arrays.copyOfRange(words, from, words.length))
            properties.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        return properties;
    }

    static X509Certificate certificate(String path) throws Exception {
        try (var file = new FileInputStream(path)) {
            return (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(file);
        }
    }

    /** Writes a store with an RSA key and its chain, and with the authority as a trusted entry. */
    static String store(String path, String type, String password, String keyPassword, String identity, String authority) throws Exception {
        if (type.equals("OLD")) // as keytool wrote them before Java 11.0.12
            System.setProperty("keystore.pkcs12.legacy", "true");
        var pkcs8 = Base64.getMimeDecoder().decode(Files.readString(Path.of(identity + ".key")).replaceAll("-----.*-----", ""));
        var key = KeyFactory.getInstance("RSA").generatePrivate(new java.security.spec.PKCS8EncodedKeySpec(pkcs8));
        var store = KeyStore.getInstance(type.equals("JKS") ? "JKS" : "PKCS12");
        store.load(null, null);
        store.setCertificateEntry("authority", certificate(authority));
        store.setKeyEntry("own", key, keyPassword.toCharArray(), new X509Certificate[] {certificate(identity + ".crt"), certificate(authority)});
        try (var file = new FileOutputStream(path)) {
            store.store(file, password.toCharArray());
        }
        return "ok";
    }

    /** 5 MB each way, so that the keys are updated several times. */
    static String transfer(Properties properties) throws Exception {
        final int count = 10_000, size = 500;
        var partition = new TopicPartition("java-" + UUID.randomUUID(), 0);
        var random = new Random(1);
        try (var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int i = 0; i < count; i++) {
                var value = new byte[size];
                random.nextBytes(value);
                producer.send(new ProducerRecord<>(partition.topic(), 0, null, value));
            }
        }
        random = new Random(1);
        try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            var expected = new byte[size];
            for (int seen = 0; seen < count; ) {
                var records = consumer.poll(Duration.ofSeconds(90));
                if (records.isEmpty())
                    return "only " + seen + " records arrived";
                for (var record : records) {
                    random.nextBytes(expected);
                    if (!Arrays.equals(expected, record.value()))
                        return "record " + seen + " differs";
                    seen++;
                }
            }
        }
        return "ok";
    }

    static String list(Properties properties) throws Exception {
        try (var admin = Admin.create(properties)) {
            admin.listTopics().names().get();
        }
        return "ok";
    }

    static final ConfigResource BROKER = new ConfigResource(ConfigResource.Type.BROKER, "1");

    static String set(String key, String value, Properties properties) throws Exception {
        try (var admin = Admin.create(properties)) {
            var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(BROKER, List.of(change))).all().get();
        }
        return "ok";
    }

    /** All values that DescribeConfigs reveals. */
    static String secrets(Properties properties) throws Exception {
        var values = new TreeSet<String>();
        try (var admin = Admin.create(properties)) {
            var options = new DescribeConfigsOptions().includeSynonyms(true);
            for (var entry : admin.describeConfigs(List.of(BROKER), options).all().get().get(BROKER).entries()) {
                values.add(String.valueOf(entry.value()));
                entry.synonyms().forEach(synonym -> values.add(String.valueOf(synonym.value())));
            }
        }
        return values.toString().replace('\n', ' ');
    }
}
