import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

/** Remote storage for Apache Kafka's tiered topics in migration.py: one file for each segment and index, in rsm.config.directory. */
public class DirectoryStorage implements RemoteStorageManager {
    private Path directory;

    public void configure(Map<String, ?> settings) {
        directory = Path.of((String) settings.get("directory"));
    }

    private Path file(RemoteLogSegmentMetadata segment, Object kind) {
        return directory.resolve(segment.startOffset() + "." + kind);
    }

    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
            throws RemoteStorageException {
        try {
            byte[] epochs = new byte[data.leaderEpochIndex().remaining()];
            data.leaderEpochIndex().duplicate().get(epochs);
            Files.write(file(segment, IndexType.LEADER_EPOCH), epochs);
            Files.write(file(segment, IndexType.OFFSET), Files.readAllBytes(data.offsetIndex()));
            Files.write(file(segment, IndexType.TIMESTAMP), Files.readAllBytes(data.timeIndex()));
            Files.write(file(segment, IndexType.PRODUCER_SNAPSHOT), Files.readAllBytes(data.producerSnapshotIndex()));
            Files.write(file(segment, "log"), Files.readAllBytes(data.logSegment()));
            return Optional.empty();
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    private InputStream read(Path path, int from, long to) throws RemoteStorageException {
        try {
            byte[] bytes = Files.readAllBytes(path);
            return new ByteArrayInputStream(bytes, from, (int) Math.min(to + 1, bytes.length) - from);
        } catch (IOException error) {
            throw new RemoteResourceNotFoundException(error);
        }
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int from) throws RemoteStorageException {
        return read(file(segment, "log"), from, Integer.MAX_VALUE);
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int from, int to) throws RemoteStorageException {
        return read(file(segment, "log"), from, to);
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return read(file(segment, type), 0, Integer.MAX_VALUE);
    }

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) {
        file(segment, "log").toFile().delete();
    }

    public void close() {
    }
}
