import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;

/** Instances of a word count with group.protocol=streams, for streams_groups.py. Arguments: bootstrap servers, a directory.
 *  It reads one command a line and prints one line for each. The word "fatal" makes an instance shut the application down.
 *  An instance whose name starts with "static" is a static member. */
public class WordCounts {
    private static final Map<String, KafkaStreams> instances = new HashMap<>();
    private static final Map<String, String> failures = new ConcurrentHashMap<>();

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ");
            KafkaStreams streams = instances.get(words[1]);
            System.out.println(switch (words[0]) {
                case "start" -> start(args[0], args[1], words[1], words[2], words[3]);
                case "state" -> streams.state();
                case "failure" -> failures.getOrDefault(words[1], "none");
                case "active" -> tasks(streams, ThreadMetadata::activeTasks);
                case "standby" -> tasks(streams, ThreadMetadata::standbyTasks);
                case "host" -> host(streams, words[2]);
                case "close" -> streams.close(CloseOptions.timeout(Duration.ofSeconds(60))
                        .withGroupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
                case "stop" -> streams.close(Duration.ofSeconds(60));
                default -> throw new IllegalArgumentException(line);
            });
        }
        Runtime.getRuntime().halt(0);
    }

    /** The application reads APPLICATION-lines and writes "word count" to APPLICATION-counts. */
    private static String start(String bootstrap, String directory, String name, String application, String guarantee) {
        StreamsBuilder builder = new StreamsBuilder();
        // Only an application with a persistent store keeps its process id when it restarts.
        var store = name.startsWith("static") ? Stores.persistentKeyValueStore("store") : Stores.inMemoryKeyValueStore("store");
        builder.stream(application + "-lines", Consumed.with(Serdes.String(), Serdes.String()))
                .flatMapValues(WordCounts::split)
                .groupBy((key, word) -> word, Grouped.with("words", Serdes.String(), Serdes.String()))
                .count(Materialized.<String, Long>as(store).withCachingDisabled())
                .toStream()
                .mapValues((word, count) -> word + " " + count)
                .to(application + "-counts", Produced.with(Serdes.String(), Serdes.String()));
        Properties settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "application.id", application, "group.protocol", "streams",
                "state.dir", directory + "/" + name, "application.server", name + ":80", "client.id", name,
                "processing.guarantee", guarantee, "commit.interval.ms", "100"));
        if (name.startsWith("static"))
            settings.put("group.instance.id", name);
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(failure -> {
            StringJoiner causes = new StringJoiner(" <- ");
            for (Throwable cause = failure; cause != null; cause = cause.getCause())
                causes.add(cause.toString().replace('\n', ' '));
            failures.putIfAbsent(name, causes.toString());
            return causes.toString().contains("fatal word") ? StreamThreadExceptionResponse.SHUTDOWN_APPLICATION
                    : StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        instances.put(name, streams);
        streams.start();
        return "started";
    }

    private static List<String> split(String line) {
        if (line.equals("fatal"))
            throw new IllegalStateException("fatal word");
        return List.of(line.split(" "));
    }

    private static String tasks(KafkaStreams streams, Function<ThreadMetadata, Set<TaskMetadata>> role) {
        return String.join(" ", streams.metadataForLocalThreads().stream().flatMap(thread -> role.apply(thread).stream())
                .map(task -> task.taskId().toString()).sorted().toList());
    }

    /** The instance that an interactive query for the word would go to. */
    private static String host(KafkaStreams streams, String word) {
        KeyQueryMetadata metadata = streams.queryMetadataForKey("store", word, Serdes.String().serializer());
        return metadata == null ? "unknown" : metadata.activeHost().host();
    }
}
