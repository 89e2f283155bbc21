"""SIGTERM to a node whose partitions were all just written to: it exits with 0 in time, and the next start finds every
record. The limit is five seconds. On a busy machine it is more, by measures taken beside it: how long a second of the
processor takes, one syncfs of as many files with as many bytes, and what making files in the same directories takes of the
processor: a stop makes some for each partition, and an ext4 without a journal passes over every inode that was deleted in
the last minutes before it gives a new one, so that after a test that deleted many a file takes 300 us instead of 15.
usage: stop.py BINARY [PARTITIONS]"""
import ctypes, os, shutil, signal, sys, tempfile, time
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
from tests.harness.broker import Broker
from tests.harness.frames import call, create_topic, latest, produce, random_batch
from tests.harness.results import Results

binary = sys.argv[1]
partitions = int((sys.argv[2:] or ["10000"])[0])
work = tempfile.mkdtemp()
directory = work + "/data"
LIMIT_S, OWN_S, PER_TOPIC, PER_REQUEST, ROUNDS, VALUE_BYTES = 5, 2, 1000, 250, 2, 1000
SYNCS = 4 # of a stop: two for each shard
MADE = 4 # files of each partition by a stop: two indexes, the producers' snapshot, the checkpoint of the epochs
topics = {"t%d" % (first // PER_TOPIC): min(PER_TOPIC, partitions - first) for first in range(0, partitions, PER_TOPIC)}
results = Results("stop")
check = results.check
# How long a stop takes is measured here: the node's own limit is further away.
broker = Broker(binary, work, "ringmain.stop.timeout.ms=120000", is_measured=True)

def connect():
    return broker.connect(300)

def launch():
    broker.launch()
    return broker.process

def start():
    node = launch()
    for _ in range(30000): # the start is not measured, and reads 10,000 directories that may not be cached
        try:
            with connect() as s:
                call(s, 18, 0, b"")
            return node
        except OSError:
            if node.poll() is not None:
                break
            time.sleep(0.01)
    sys.exit("the broker did not start, see %s" % broker.log_path)

def lines(word):
    with open(broker.log_path) as log:
        return sum(word in line for line in log)

def processor_s(node):
    """Our own, the kernel's."""
    with open("/proc/%d/stat" % node.pid) as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return [int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in fields[11:13]]

def parts(name):
    return [range(first, min(first + PER_REQUEST, topics[name])) for first in range(0, topics[name], PER_REQUEST)]

def create_all():
    for name, count in topics.items():
        for _ in range(200): # until the node has registered itself
            with connect() as s:
                answer = create_topic(s, name, count)
            if answer.endswith(b"\0\0"):
                break
            time.sleep(0.01)
        else:
            sys.exit("the topic was not created: %r" % answer)

def write_all():
    batch, errors = random_batch(VALUE_BYTES), set()
    with connect() as s:
        for _ in range(ROUNDS):
            for name in topics:
                for chosen in parts(name):
                    errors |= set(produce(s, name, chosen, batch))
    check("every partition takes its records", errors == {0}, errors)

def all_found():
    """Once they are served again, which may be a moment after the port is open; how many are not as they were."""
    give_up = time.monotonic() + 120
    wrong = 1
    while wrong > 0 and time.monotonic() < give_up:
        wrong = 0
        with connect() as s:
            for name in topics:
                for chosen in parts(name):
                    found = latest(s, name, chosen)
                    wrong += sum(found.get(p) != (0, ROUNDS) for p in chosen)
    return wrong

def slowness():
    """Seconds for each second on the processor."""
    begin, used = time.monotonic(), time.process_time()
    while time.process_time() - used < 0.1:
        pass
    return (time.monotonic() - begin) / (time.process_time() - used)

def yardstick():
    """Beside the stop's own, a file as large in every partition: seconds of the kernel to make them, of one syncfs."""
    names = ["%s/%s-%d/yardstick" % (directory, name, p) for name, count in topics.items() for p in range(count)]
    before = os.times().system
    for name in names:
        with open(name, "wb") as f:
            f.write(bytes(ROUNDS * VALUE_BYTES))
    made = os.times().system - before
    fd = os.open(directory, os.O_RDONLY)
    begin = time.monotonic()
    result = ctypes.CDLL(None, use_errno=True).syncfs(fd)
    took = time.monotonic() - begin
    os.close(fd)
    for name in names:
        os.remove(name)
    if result != 0:
        sys.exit("syncfs: %s" % os.strerror(ctypes.get_errno()))
    return made, took

node = start()
create_all()
write_all()
slow = slowness()
before = processor_s(node)
begin = time.monotonic()
node.send_signal(signal.SIGTERM)
_, status, used = os.wait4(node.pid, 0)
took = time.monotonic() - begin
code = node.returncode = os.waitstatus_to_exitcode(status)
own, kernel = used.ru_utime - before[0], used.ru_stime - before[1]
slow, (made, sync) = max(slow, slowness()), yardstick()
limit = max(LIMIT_S, 2 * ((own + kernel) * slow + SYNCS * sync))
print("stop of %d partitions that were just written to: %.2f s, %.2f and %.2f of the kernel on the processor (limit %.1f s: "
      "a second on the processor takes %.1f, making a file in each %.2f, a syncfs of as much %.2f)"
      % (partitions, took, own, kernel, limit, slow, made, sync))
check("exit code", code == 0, code)
check("in time", took <= limit)
check("processor time", own <= OWN_S)
check("processor time of the kernel", kernel <= max(LIMIT_S, 5 * MADE * made), (kernel, made))
check("clean", open(broker.log_path).read().rstrip().endswith("clean=true"))
node = start()
check("the restart finds every record", all_found() == 0, "%d partitions are not as they were" % all_found())
node.send_signal(signal.SIGTERM)
check("exit code of the second stop", node.wait() == 0)
for attempt in range(1, 6): # a busy machine may delay the signal until the node is ready
    starts, ready = lines('msg="starting"'), lines('msg="ready"')
    node = launch()
    while lines('msg="starting"') == starts and node.poll() is None:
        time.sleep(0.001)
    node.send_signal(signal.SIGTERM)
    check("told while it starts: exit code", node.wait() == 0)
    if lines('msg="ready"') == ready:
        break
check("it had not been ready", lines('msg="ready"') == ready)
check("clean again", lines("clean=true") == 2 + attempt, lines("clean=true"))
shutil.rmtree(work)
sys.exit(results.finish())
