"""What the stories share: how each client is started, a broker of one's own, processes and what they say, checks that are
counted. Every story ends with report(), whose last line run.sh reads."""
import concurrent.futures, os, shutil, signal, subprocess, sys, tempfile, threading

here = os.path.dirname(os.path.abspath(__file__))
top = os.path.normpath(os.path.join(here, "..", ".."))
sys.path.insert(0, top)
from tests.harness import broker, frames
from tests.harness.nodes import wait_for
from tests.harness.results import Results

out = top + "/build/interop"
KAFKA = top + "/build/kafka/libs/*"
# The archive holds what Kafka's client loads: a JVM starts in half the time. One that does not fit is passed over in silence.
JAVA = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:SharedArchiveFile=%s/java.jsa" % out,
        "-Xlog:disable", "-Xlog:all=error:stderr", "-cp", out + "/java.jar:" + KAFKA]
COMMANDS = {
    "c": [out + "/c"],
    "go": [out + "/go"],
    "python": [out + "/venv/bin/python", here + "/clients/python/client.py"],
    "js": ["node", out + "/js/client.js"],
    "java": JAVA + ["Client"],
}
TRANSACT = {"c": [out + "/c_transact"], "go": [out + "/go"], "java": JAVA + ["Transact"]}

# ---- checks ------------------------------------------------------------------------------------------------------------

name = os.path.basename(sys.argv[0]).split(".")[0]
results = Results(name)
check, skip = results.check, results.skip

def report():
    sys.exit(results.finish())

def wait(condition, seconds=45):
    return wait_for(condition, seconds)

def in_parallel(stories, most=100):
    """(function, arguments...) each; one that breaks off is a failed check."""
    def tell(function, *arguments):
        try:
            function(*arguments)
        except Exception as e:
            check("%s%s" % (function.__name__, arguments), False, repr(e))
    with concurrent.futures.ThreadPoolExecutor(most) as pool:
        for story in stories:
            pool.submit(tell, *story)

# ---- processes ---------------------------------------------------------------------------------------------------------

class Process:
    """A client's process and the lines that it has said so far."""
    def __init__(self, command, **environment):
        self.lines, self.errors = [], tempfile.TemporaryFile()
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=self.errors, text=True,
                                        env={**os.environ, **environment})
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.heard(line)

    def heard(self, line):
        self.lines.append(line)

    def finished(self):
        """Whether the process has exited and all of its output has been read."""
        return self.process.poll() is not None and not self.reader.is_alive()

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def said(self):
        self.errors.seek(0)
        return "".join(self.lines[-5:]) + self.errors.read()[-600:].decode(errors="replace")

class Broker(broker.Broker):
    """Started at once, in a temporary folder."""
    def __init__(self, ringmain, *settings):
        # How long a clean stop takes is a matter of tests/limits: a busy disk takes none of a story's meaning.
        self.dir = tempfile.mkdtemp(prefix="ringmain-%s-" % name)
        super().__init__(ringmain, self.dir, "ringmain.stop.timeout.ms=60000", *settings)
        self.start()

    def end(self):
        """A controlled shutdown; its data is deleted."""
        check("the broker stops cleanly", self.stop() and "level=fatal" not in self.log_path.read_text(), self.log_tail())
        shutil.rmtree(self.dir)
