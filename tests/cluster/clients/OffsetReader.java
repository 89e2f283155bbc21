import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The readers of tests/harness/offset_readers.py. usage: OffsetReader BOOTSTRAP READ... */
public final class OffsetReader {
    private static void read(String bootstrap, String name, String topic, long offset, String maxBytes) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "client.id", name, "group.id", name,
            "fetch.max.wait.ms", 2000, "max.partition.fetch.bytes", maxBytes, "auto.offset.reset", "none",
            "isolation.level", "read_committed");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        var partition = new TopicPartition(topic, 0);
        consumer.assign(List.of(partition));
        if (offset >= 0) {
            consumer.seek(partition, offset);
        }
        while (true) {
            consumer.poll(Duration.ofSeconds(10)).forEach(record -> System.out.println(name + " " + record.offset() + " " + record.value()));
        }
    }

    public static void main(String[] arguments) {
        for (int i = 1; i < arguments.length; i++) {
            String[] words = arguments[i].split(",");
            new Thread(() -> read(arguments[0], words[0], words[1], Long.parseLong(words[2]), words[3])).start();
        }
    }
}
