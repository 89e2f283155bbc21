"""Bad input and limits against a running broker, over raw sockets. usage: limits.py HOST PORT PID
Prints what failed and the totals."""
import os, socket, struct, sys, time
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
from tests.harness import frames
from tests.harness.frames import batch as one_record, receive as answer, string
from tests.harness.nodes import wait_for
from tests.harness.results import Results

host, port, pid = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
results = Results("input")
check = results.check

def connect():
    s = socket.create_connection((host, port), timeout=10)
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return s

def request(key, version, correlation, body=b""):
    return frames.request(key, version, body, correlation)

def correlation(s):
    return struct.unpack(">i", answer(s)[:4])[0]

def is_closed(s):
    s.settimeout(10)
    try:
        return s.recv(1) == b""
    except ConnectionError:
        return True
    except socket.timeout:
        return False

def status(name):
    for line in open("/proc/%d/status" % pid):
        if line.startswith(name + ":"):
            return int(line.split()[1])

def descriptors():
    return len(os.listdir("/proc/%d/fd" % pid))

versions = lambda n: request(18, 0, n)

def split_frames():
    frame = versions(7)
    for cut in range(1, len(frame)):
        s = connect()
        s.sendall(frame[:cut])
        time.sleep(0.002)
        s.sendall(frame[cut:])
        if correlation(s) != 7:
            return False
        s.close()
    s = connect()
    for byte in frame + frame:
        s.sendall(bytes([byte]))
    return correlation(s) == 7 and correlation(s) == 7

def pipelining():
    s = connect()
    metadata = lambda n: request(3, 1, n, struct.pack(">i", -1))
    s.sendall(b"".join(versions(n) if n % 2 else metadata(n) for n in range(500)))
    return [correlation(s) for _ in range(500)] == list(range(500))

def closes(frame):
    s = connect()
    s.sendall(frame)
    return is_closed(s)

def healthy():
    s = connect()
    s.sendall(versions(1))
    return correlation(s) == 1

def garbage():
    state = 12345
    for _ in range(200):
        state = (state * 6364136223846793005 + 1442695040888963407) % 2**64
        s = connect()
        data = b"".join(struct.pack(">Q", (state * k) % 2**64) for k in range(1, 1 + state % 40))
        try:
            s.sendall(struct.pack(">i", len(data)) + data)
        except ConnectionError:
            pass
        s.close()
    return healthy()

def ask(key, version, body):
    s = connect()
    s.sendall(request(key, version, 5, body))
    data = answer(s)
    s.close()
    assert data[:4] == struct.pack(">i", 5)
    return data[4:]

def topic_to_create(name):
    return struct.pack(">i", 1) + string(name) + struct.pack(">ihii", 1, 1, 0, 0) + struct.pack(">i", 10000)

def old_versions():
    """CreateTopics 0 and 1 and DeleteTopics 0, written down by hand: Terraform and kafka-go still send them."""
    created = ask(19, 0, topic_to_create("old-0"))
    again = ask(19, 0, topic_to_create("old-0"))
    checked = ask(19, 1, topic_to_create("old-1") + b"\1")  # validate only
    refused = ask(19, 1, topic_to_create("old/1") + b"\0")
    really = ask(19, 1, topic_to_create("old-1") + b"\0")
    deleted = ask(20, 0, struct.pack(">i", 2) + string("old-0") + string("old-2") + struct.pack(">i", 10000))
    one = struct.pack(">i", 1)
    return (created == one + string("old-0") + b"\0\0" and again == one + string("old-0") + struct.pack(">h", 36)
            and checked == one + string("old-1") + b"\0\0\xff\xff" and really == checked
            and refused.startswith(one + string("old/1") + struct.pack(">h", 17)) and len(refused) > 13 + 2
            and sorted([deleted[4:13], deleted[13:22]]) == [string("old-0") + b"\0\0", string("old-2") + b"\0\3"]
            and deleted[:4] == struct.pack(">i", 2) and len(deleted) == 22)

check("CreateTopics 0 and 1 and DeleteTopics 0 are served to old clients", old_versions())
for version in (0, 1, 2):
    check("Produce %d closes" % version, closes(request(0, version, 1, struct.pack(">hii", 1, 1000, 0))))
check("InitProducerId 6 closes", closes(request(22, 6, 1, b"\0\0" + struct.pack(">i", 1000))))

def produce(correlation, topic, batch):
    body = struct.pack(">hhi", -1, -1, 30000) + struct.pack(">i", 1) + string(topic)
    return request(0, 7, correlation, body + struct.pack(">iii", 1, 0, len(batch)) + batch)

def create(name, configs):
    body = struct.pack(">i", 1) + string(name) + struct.pack(">ihi", 1, 1, 0) + struct.pack(">i", len(configs))
    for key, value in configs:
        body += string(key) + string(value)
    return ask(19, 0, body + struct.pack(">i", 10000))

def packed_anew_in_order():
    """Requests that have to be packed anew and others, pipelined on one connection: answers and appends in order."""
    create("packed", [("compression.type", "gzip")])
    create("as-is", [])
    s = connect()
    batch = one_record(b"a value " * 2000)
    order = ["packed" if n % 3 else "as-is" for n in range(120)]
    s.sendall(b"".join(produce(n, topic, batch) for n, topic in enumerate(order)))
    next_offset = {"packed": 0, "as-is": 0}
    for n, topic in enumerate(order):
        data = answer(s)
        at = 4 + 4 + 2 + len(topic) + 4 + 4
        code, offset = struct.unpack(">hq", data[at:at + 10])
        if struct.unpack(">i", data[:4])[0] != n or code != 0 or offset != next_offset[topic]:
            print("answer", n, topic, code, offset, next_offset)
            return False
        next_offset[topic] += 1
    return True

def others_go_on_while_batches_are_packed():
    """Were it done on the loop, a connection of the same shard would be answered about once a batch."""
    create("slow", [("compression.type", "lz4"), ("compression.lz4.level", "12")])
    value = os.urandom(3000)
    batch = one_record(b"".join(value[i % 2900:] for i in range(0, 700)) [:900000])
    others = [connect() for _ in range(16)]
    s = connect()
    answered = [0] * len(others)
    count = 12
    requests = b"".join(produce(n, "slow", batch) for n in range(count))
    def feed():
        s.sendall(requests)
        for n in range(count):
            assert correlation(s) == n
    import threading
    thread = threading.Thread(target=feed)
    thread.start()
    while thread.is_alive():
        for n, other in enumerate(others):
            other.sendall(versions(1))
            correlation(other)
            answered[n] += 1
    thread.join()
    return min(answered) > 3 * count, "%d answers during %d batches" % (min(answered), count)

check("packing anew keeps the order of a connection", packed_anew_in_order())
check("packing anew does not stop other connections", *others_go_on_while_batches_are_packed())
check("frames cut at every byte", split_frames())
check("500 pipelined requests are answered in order", pipelining())
check("a negative size closes", closes(struct.pack(">i", -1)))
check("a size above socket.request.max.bytes closes", closes(struct.pack(">i", 0x7fffffff) + b"x"))
check("an unknown API closes", closes(request(999, 0, 1)))
check("an unknown version closes", closes(request(3, 99, 1)))
check("a cut body closes", closes(request(3, 1, 1, b"\0\0")))
check("a count beyond the frame closes", closes(request(3, 1, 1, b"\x7f\xff\xff\xff")))
check("garbage does not hurt others", garbage())

before = status("VmRSS")
hungry = [connect() for _ in range(2000)]
for s in hungry:
    s.sendall(struct.pack(">i", 90 << 20) + struct.pack(">hhi", 0, 9, 1))  # announces 90 MiB, sends 8 bytes
time.sleep(1)  # The memory must not grow in this time.
check("2,000 announced frames of 90 MiB cost little", status("VmRSS") - before < 64 << 10, "%d KiB" % (status("VmRSS") - before))
check("others are served meanwhile", healthy())
for s in hungry:
    s.close()

half = [connect() for _ in range(2000)]
for s in half:
    s.settimeout(0.5)
    try:
        s.sendall(struct.pack(">i", 1 << 20) + b"\0\0\0\x09" + b"\0" * (512 << 10))
    except socket.timeout:
        pass  # not read any more: its memory is not there
check("2,000 half frames of 1 MiB stay inside the budget", status("VmRSS") < 4 << 20, "%d KiB" % status("VmRSS"))
for s in half:
    s.close()
time.sleep(1)  # The broker must not crash in this time.
check("the broker goes on after them", healthy())

start = descriptors()
idle = [connect() for _ in range(5000)]
check("5,000 idle connections", healthy())
for s in idle:
    s.close()
assert wait_for(lambda: descriptors() <= start + 4, 60), "the broker does not close the idle connections"
for _ in range(500):
    connect().close()
time.sleep(0.5)
resident = status("VmRSS")
for _ in range(10000):
    s = connect()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no port stays behind
    s.close()
assert healthy()  # This connection is behind the others in the accept queue.
check("10,000 rounds leak no descriptor", wait_for(lambda: descriptors() <= start + 4, 30), "%d, was %d" % (descriptors(), start))
check("10,000 rounds leak no memory", wait_for(lambda: status("VmRSS") - resident < 4096, 30),
      "%d KiB more" % (status("VmRSS") - resident))

sys.exit(results.finish())
