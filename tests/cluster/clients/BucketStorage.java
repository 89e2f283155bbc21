import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.node.*;
import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

/**
 * Remote storage for the Apache Kafka nodes of tiered_migration.py, in the object layout of Aiven's plugin. It sends unsigned requests to
 * rsm.config.url, which ends with the bucket and the key prefix.
 */
public class BucketStorage implements RemoteStorageManager {
    private static final List<String> INDEXES = List.of("offset", "timestamp", "producerSnapshot", "leaderEpoch", "transaction");
    private static final List<IndexType> TYPES =
            List.of(IndexType.OFFSET, IndexType.TIMESTAMP, IndexType.PRODUCER_SNAPSHOT, IndexType.LEADER_EPOCH, IndexType.TRANSACTION);
    private static final int CHUNK_BYTES = 4 << 20;
    private final ObjectMapper json = new ObjectMapper();
    private String url;

    public void configure(Map<String, ?> settings) {
        url = (String) settings.get("url");
    }

    private byte[] send(String method, RemoteLogSegmentMetadata segment, String suffix, byte[] body) throws RemoteStorageException {
        var partition = segment.topicIdPartition();
        String key = String.format("%s-%s/%d/%020d-%s.%s", partition.topic(), partition.topicId(), partition.partition(),
                segment.startOffset(), segment.remoteLogSegmentId().id(), suffix);
        try {
            var connection = (HttpURLConnection) URI.create(url + key).toURL().openConnection();
            connection.setRequestMethod(method);
            if (body != null) {
                connection.setDoOutput(true);
                connection.getOutputStream().write(body);
            }
            return connection.getInputStream().readAllBytes();
        } catch (FileNotFoundException error) {
            throw new RemoteResourceNotFoundException(error);
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    /** The plugin never reads this part of a manifest, but a restore does. */
    private void describe(RemoteLogSegmentMetadata segment, ObjectNode description) {
        var partition = segment.topicIdPartition();
        description.putObject("remoteLogSegmentId").put("id", segment.remoteLogSegmentId().id().toString())
                .putObject("topicIdPartition").put("topicId", partition.topicId().toString())
                .putObject("topicPartition").put("topic", partition.topic()).put("partition", partition.partition());
        description.put("startOffset", segment.startOffset()).put("endOffset", segment.endOffset())
                .put("maxTimestampMs", segment.maxTimestampMs()).put("brokerId", segment.brokerId())
                .put("eventTimestampMs", segment.eventTimestampMs())
                .set("segmentLeaderEpochs", json.valueToTree(segment.segmentLeaderEpochs()));
    }

    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
            throws RemoteStorageException {
        try {
            byte[] log = Files.readAllBytes(data.logSegment()), epochs = new byte[data.leaderEpochIndex().remaining()];
            data.leaderEpochIndex().duplicate().get(epochs);
            byte[][] parts = {Files.readAllBytes(data.offsetIndex()), Files.readAllBytes(data.timeIndex()),
                Files.readAllBytes(data.producerSnapshotIndex()), epochs,
                data.transactionIndex().isPresent() ? Files.readAllBytes(data.transactionIndex().get()) : null};
            ObjectNode manifest = json.createObjectNode().put("version", "1").put("compression", false);
            manifest.putObject("chunkIndex").put("type", "fixed").put("originalChunkSize", CHUNK_BYTES).put("originalFileSize", log.length)
                    .put("transformedChunkSize", CHUNK_BYTES).put("finalTransformedChunkSize", (log.length - 1) % CHUNK_BYTES + 1);
            describe(segment, manifest.putObject("remoteLogSegmentMetadata"));
            ObjectNode places = manifest.putObject("segmentIndexes");
            var indexes = new ByteArrayOutputStream();
            for (int i = 0; i < parts.length; i++) {
                if (parts[i] == null) {
                    places.putNull(INDEXES.get(i));
                } else {
                    places.putObject(INDEXES.get(i)).put("position", indexes.size()).put("size", parts[i].length);
                    indexes.write(parts[i]);
                }
            }
            send("PUT", segment, "log", log);
            send("PUT", segment, "indexes", indexes.toByteArray());
            send("PUT", segment, "rsm-manifest", json.writeValueAsBytes(manifest));
            return Optional.empty();
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int from) throws RemoteStorageException {
        return fetchLogSegment(segment, from, segment.segmentSizeInBytes() - 1);
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int from, int to) throws RemoteStorageException {
        return new ByteArrayInputStream(send("GET", segment, "log", null), from, to + 1 - from);
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        try {
            JsonNode place = json.readTree(send("GET", segment, "rsm-manifest", null))
                    .get("segmentIndexes").get(INDEXES.get(TYPES.indexOf(type)));
            if (place == null || place.isNull()) {
                throw new RemoteResourceNotFoundException("the segment has no such index");
            }
            return new ByteArrayInputStream(send("GET", segment, "indexes", null), place.get("position").asInt(), place.get("size").asInt());
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        for (String suffix : List.of("rsm-manifest", "indexes", "log")) {
            send("DELETE", segment, suffix, null);
        }
    }

    public void close() {
    }
}
