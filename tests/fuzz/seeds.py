#!/usr/bin/env python3
"""Inputs to begin with, made from what the tree holds. usage: seeds.py OUTPUT-FOLDER

message    the recorded frames of tests/golden without their headers, as fuzz_message.c wants them
produce    those of Produce, as fuzz_produce.c wants them; fetch: the same of Fetch
broker     the requests among them in rows of a few, as fuzz_broker.c wants them
txn        an id in each state and events after it, as fuzz_txn.c wants them
batch      the batches of tests/data/batches, for each codec of the topic
fetched    the same batches, as a client reads them; mirror: from their second record
recovery   a partition's directory put together from the batches of tests/data/batches
key_store  a new key and certificate as PEM, JKS and PKCS12; principal: mapping rules with a subject
search     filters with records that they match, as fuzz_search.c wants them
"""
import glob
import hashlib
import os
import struct
import subprocess
import sys


def varint(data, at):
    value = shift = 0
    while True:
        byte = data[at]
        value |= (byte & 127) << shift
        at, shift = at + 1, shift + 7
        if byte < 128:
            return value, at


def body(direction, key, version, frame, flexible):
    if direction == "response":
        return frame[5 if flexible and key != 18 else 4:]
    length = struct.unpack(">h", frame[8:10])[0]
    return frame[10 + max(length, 0) + (1 if flexible else 0):]


def flexible_from():
    found = {}
    for name in glob.glob("core/wire/schema/*/*.h"):
        for line in open(name, encoding="utf-8"):
            if line.startswith("WIRE_SCHEMA(") and "Request," in line:
                args = [a.strip() for a in line[12:].rstrip(")\n").split(",")]
                found[int(args[2])] = 32767 if args[5] == "NEVER" else int(args[5])
    return found


def write(folder, name, data):
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, name), "wb") as out:
        out.write(data)


def messages(out):
    flexible, number, row = flexible_from(), 0, b""
    for name in sorted(glob.glob("tests/golden/*.hex")):
        for line in open(name, encoding="ascii"):
            if line.startswith("#"):
                continue
            direction, key, version, text = line.split()
            key, version = int(key), int(version)
            if key in flexible:
                frame = body(direction, key, version, bytes.fromhex(text), version >= flexible[key])
                kind = version << 1 | (direction == "response")
                write(f"{out}/message", f"golden-{number}", bytes([key, kind]) + frame)
                if key < 2:
                    write(f"{out}/{['produce', 'fetch'][key]}", f"golden-{number}", bytes([version]) + frame)
                number += 1
                if direction == "request":
                    row += bytes([key, version, 0]) + struct.pack(">H", len(frame)) + frame
                    write(f"{out}/broker", f"row-{number // 8}", row)
                    row = b"" if number % 8 < 2 else row


def recovery(out):
    batches = [open(name, "rb").read() for name in sorted(glob.glob("tests/data/batches/*"))]
    log, offset, index, times = b"", 0, b"", b""
    for batch in (b for b in batches if len(b) < 4000 and len(b) > 61 and b[16] == 2):
        last = struct.unpack(">i", batch[23:27])[0]
        index += struct.pack(">II", offset + last, len(log))
        times += struct.pack(">qI", struct.unpack(">q", batch[35:43])[0], offset + last)
        log += struct.pack(">q", offset) + batch[8:]
        offset += last + 1
    epochs = b"0\n1\n0 0\n"
    second = struct.pack(">q", 40) + batches[0][8:] if offset <= 40 else b""
    txn = struct.pack(">hqqqq", 0, 1, 0, 1, 1)
    for flags in range(16):
        files = [log, index, times, txn if flags & 8 else b"", second, b"", epochs]
        write(f"{out}/recovery", f"made-{flags}", bytes([flags, flags * 3]) + b"".join(struct.pack(">H", len(f)) + f for f in files))


def group(out):
    """Two records of __consumer_offsets, then a member's joins, syncs and its leaving, as fuzz_group.c reads them."""
    text = lambda s: struct.pack(">h", len(s)) + s
    sized = lambda b: bytes([len(b)]) + b
    commit = sized(b"\0\1" + text(b"g") + text(b"t") + struct.pack(">i", 3))
    offset = sized(struct.pack(">hqi", 3, 17, 2) + text(b"note") + struct.pack(">q", 1700000000000))
    empty = sized(struct.pack(">h", 3) + text(b"consumer") + struct.pack(">ihhqi", 4, -1, -1, 1700000000000, 0))
    records = commit + offset + b"\0" + commit + offset + b"\2" + sized(b"\0\2" + text(b"g")) + empty + b"\0"
    protocol = text(b"range") + struct.pack(">i", 13) + b"\0\0\0\0\0\1\0\1t" + b"\xff" * 4
    def ask(kind, version, message, wait):
        return bytes([1, kind, version]) + sized(message) + bytes([wait])
    join = text(b"g") + struct.pack(">ii", 100, 50) + text(b"")
    static = struct.pack(">h", 1) + b"i"
    rest = text(b"consumer") + struct.pack(">i", 1) + protocol
    asks = [ask(0, 1, join + rest, 20), ask(0, 5, join + static + rest, 20), ask(0, 5, join + static + rest, 0),
            ask(1, 0, text(b"g") + struct.pack(">i", 5) + text(b"m") + struct.pack(">i", 0), 0),
            ask(2, 0, text(b"g") + struct.pack(">i", 5) + text(b"m"), 200), ask(3, 0, text(b"g") + text(b"m"), 200),
            ask(4, 0, text(b"g") + struct.pack(">i", 1) + text(b"t") + struct.pack(">ii", 1, 3), 0)]
    for first in range(len(asks)):
        write(f"{out}/group", f"made-{first}", b"\3" + records + b"".join(asks[first:] + asks[:first]))


def transactions(out):
    """For each state a loaded id in it (records of version 0), then every event a few times."""
    for state in range(8):
        key = struct.pack(">hh", 0, 1) + b"a"
        parts = struct.pack(">ih", 1, 1) + b"t" + struct.pack(">iii", 2, 0, 1) if 0 < state < 4 else struct.pack(">i", -1)
        value = struct.pack(">hqhib", 0, 77, 5, 60000, state) + parts + struct.pack(">qq", 1700000000000, 1700000000000)
        record = struct.pack(">BH", len(key), len(value)) + key + value
        for start in range(10):
            events = bytes((start + 7 * i) % 250 for i in range(120))
            write(f"{out}/txn", f"state-{state}-{start}", b"\x01" + record + events)


def client_batches(out):
    for path in sorted(glob.glob("tests/data/batches/*")):
        for first in range(0x80, 0x85):
            write(f"{out}/batch", f"{os.path.basename(path)}-{first}", bytes([first]) + open(path, "rb").read())
        write(f"{out}/fetched", os.path.basename(path), b"\x80" + open(path, "rb").read())
        write(f"{out}/mirror", os.path.basename(path), b"\x81" + open(path, "rb").read())


def sized(data):
    return struct.pack(">I", len(data)) + data


def der(tag, content):
    return bytes([tag, 0x82]) + struct.pack(">H", len(content)) + content


def jks(key, certificate):
    password, salt = "password".encode("utf-16-be"), bytes(20)
    mask = block = hashlib.sha1(password + salt).digest()
    while len(mask) < len(key):
        block = hashlib.sha1(password + block).digest()
        mask += block
    sealed = salt + bytes(a ^ b for a, b in zip(key, mask)) + hashlib.sha1(password + key).digest()
    protected = der(0x30, bytes.fromhex("300e060a2b060104012a021101010500") + der(0x04, sealed))
    alias, entry = b"\0\1a" + bytes(8), b"\0\5X.509" + sized(certificate)
    content = struct.pack(">IIII", 0xFEEDFEED, 2, 2, 1) + alias + sized(protected) + struct.pack(">I", 1) + entry
    content += struct.pack(">I", 2) + alias + entry
    return content + hashlib.sha1(password + b"Mighty Aphrodite" + content).digest()


def key_stores(out):
    def openssl(words, data=b""):
        return subprocess.run(["openssl", *words.split()], input=data, capture_output=True, check=True).stdout

    pem = openssl("req -x509 -newkey ed25519 -nodes -keyout - -subj /O=a+UID=b/CN=c/emailAddress=d")
    write(f"{out}/key_store", "pem", pem)
    write(f"{out}/key_store", "jks", jks(openssl("pkcs8 -topk8 -nocrypt -outform DER", pem), openssl("x509 -outform DER", pem)))
    plain = f"pkcs12 -export -in {out}/key_store/pem -nomac -keypbe NONE -certpbe NONE -passout pass:"
    write(f"{out}/key_store", "pkcs12", openssl(plain))
    rules = rb"RULE:^CN=(?<user>.*?),O=a\/(.*)$/${user}@$2\$$7/L, RULE:.*/x/U,DEFAULT"
    write(f"{out}/principal", "text", rules + b"\nCN=a,O=a/b")
    write(f"{out}/principal", "der", rules + b"\n" + bytes.fromhex("300d310b300906035504030c02612c"))


def schemas(out):
    avro = b"""{"type":"record","name":"a.R","fields":[{"name":"n","type":["null","R",{"type":"map","values":"float"}]},
      {"name":"d","type":{"type":"bytes","logicalType":"decimal","scale":2}},{"name":"e","type":{"type":"array","items":
      {"type":"enum","name":"E","symbols":["X"]}}},{"name":"t","type":{"type":"long","logicalType":"timestamp-micros"}}]}"""
    text = b"""syntax="proto3";package a;message M{repeated sint64 n=1;map<int32,M> m=2;oneof o{E e=3;string s=4;}
      enum E{X=0;}google.protobuf.Timestamp t=5;google.protobuf.Struct j=6;confluent.type.Decimal d=7;}"""
    descriptor = b"\x22\x13\x0a\x01M\x12\x0e\x0a\x01m\x18\x01\x20\x03\x28\x0b\x32\x01M\x48\0\x62\x06proto3"
    document = b"""{"$id":"a:/x/y","type":"object","required":["n"],"properties":{"n":{"oneOf":[{"enum":[null,1.5]},{"$ref":"#"}]},
      "e":{"prefixItems":[{"pattern":"^[A-Z]{1,2}"}],"uniqueItems":true,"contains":{"minLength":1}},"d":{"$ref":"../x/y#/$defs/d"}},
      "patternProperties":{"^t":{"not":{"const":2}}},"dependencies":{"d":["e"]},"if":true,"unevaluatedProperties":false,
      "$defs":{"d":{"anyOf":[{"multipleOf":0.01,"maximum":2}],"allOf":[{"items":{"$dynamicRef":"#"}}]}}}"""
    record = b'{"n":null,"d":1.25,"e":["X"],"t":"2024-02-29T12:00:00.25+01:00"}'
    message = b'{"n":[1],"m":{"1":{"e":"X"}},"t":"2024-02-29T12:00:00Z","j":{"a":[null]},"d":1.25}'
    examples = [
        (avro, record, b"\0\x0409\x02\0\0\x02"),
        (text, message, b"\0\x0a\x01\x03\x12\x04\x08\x01\x12\0\x18\0\x2a\x02\x08\x01\x32\0\x3a\0"),
        (document, record, record),
        (descriptor, b'{"m":[{}]}', b"\0\x0a\0"),
    ]
    for kind, (schema, value, payload) in enumerate(examples):
        parts = b"".join(struct.pack(">H", len(part)) + part for part in (schema, schema.replace(b"2", b"8"), value))
        for options in 0, 4, 12, 20:
            write(f"{out}/schema", str(kind + options), bytes([kind + options]) + parts + payload)


def searches(out):
    value = r'{"schema":{"a":"]"}, "payload":{"n":[1,-12.50e-1,{"\u00fc":"Ⱥ\ud83d\ude00\"x"}]}}'.encode()
    fields = [("value", '"payload","n",1', "-1.25"), ("value", '"payload","n",2,"ü"', "ⱥ"), ("header", '"h",0', "1"), ("key", "", "k")]
    for number, (part, path, text) in enumerate(fields):
        for op in "=", ">=", "contains":
            where = f'[{{"part":"{part}","path":[{path}],"op":"{op}","value":"{text}"}}]'.encode()
            write(f"{out}/search", f"{number}-{len(op)}", bytes([number]) + where + b"\n\n\nK\n" + value + b"\n\2h\6[1]")
    for number, key in enumerate([b"0x4142", b"16706", b"ab"]):
        write(f"{out}/search", f"key-{number}", b"\6\n" + key + '\nÜ":\nAB\n'.encode() + value + b"\n\2h\1")


def http_requests(out):
    head = b"POST http://h/topics/a%20b?offset=1 HTTP/1.1\r\nHost: h\r\nAccept: a/b;q=1, */*\r\nConnection: close\r\n"
    v2 = b'{"key":"YQ==","value":"\\u00e4","partition":1,"timestamp":1,"headers":[{"key":"h","value":"YQ=="}]}'
    v3 = b'{"value":{"type":"JSON","data":[1.10]},"timestamp":"2024-02-29T12:00:00.25+01:00","headers":[{"name":""}]}'
    write(f"{out}/rest", "v2", head + b"Content-Length: %d\r\n\r\n%s" % (len(v2), v2))
    write(f"{out}/rest", "v3", head + b"Transfer-Encoding: chunked\r\n\r\n%x;a\r\n%s\r\n0\r\nA: b\r\n\r\n" % (len(v3), v3))
    targets = b"""/ /ready /metrics /slow /api/cluster /api/topic?name=_schemas /api/problems /api/acls /api/configs?name=_schemas
        /api/registry?name=/subjects /api/node?node=1 /api/partitions?name=_schemas /api/group?name=a+b /api/balancer/dry-run /api/clients
        /api/records?name=_schemas&partition=0&text=%22&decode=1 /subjects/s/versions/latest?deleted=true /schemas/ids/1 /config
        /api/records?name=_schemas&partitions=0,1&from=0,0&export=1&columns=[{"part":"key","path":["keytype"]}]
        /api/records?name=_schemas&partitions=0&case=1&where=[{"part":"value","path":["id"],"op":"%3E","value":"0"}]"""
    for number, target in enumerate(targets.split()):
        write(f"{out}/http", str(number), b"GET %s HTTP/1.1\r\nHost: localhost\r\nAccept: */*;q=.2\r\n\r\n" % target)
    head = b"POST /subjects/s/versions HTTP/1.1\r\nContent-Type: application/json\r\nUser-Agent: Java/8\r\n"
    schema = b'{"schema":"\\"int\\""}'
    write(f"{out}/http", "length", head + b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n%s" % (len(schema), schema))
    write(f"{out}/http", "chunks", head + b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\nHEAD / HTTP/1.0\n\n" % (len(schema), schema))


http_requests(sys.argv[1])
searches(sys.argv[1])
schemas(sys.argv[1])
key_stores(sys.argv[1])
messages(sys.argv[1])
client_batches(sys.argv[1])
transactions(sys.argv[1])
recovery(sys.argv[1])
group(sys.argv[1])
