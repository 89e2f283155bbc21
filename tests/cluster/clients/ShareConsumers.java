import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Share consumers of the Java client, driven by the commands that share_groups.py describes. usage: ShareConsumers BOOTSTRAP */
public final class ShareConsumers {
    private final KafkaShareConsumer<String, String> consumer;
    private final List<ConsumerRecord<String, String>> records = new ArrayList<>();

    private ShareConsumers(String bootstrap, String group, String topic, int limit) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("group.id", group);
        settings.put("share.acknowledgement.mode", "explicit");
        if (limit > 0) {
            settings.put("share.acquire.mode", "record_limit");
            settings.put("max.poll.records", limit);
        }
        consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    private String poll(long millis) {
        StringBuilder text = new StringBuilder();
        records.clear();
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(millis))) {
            records.add(record);
            text.append(record.value()).append('/').append(record.deliveryCount().orElseThrow()).append(' ');
        }
        return text.toString();
    }

    private String acknowledge(String[] words) {
        for (int i = 0; i < records.size(); i++) {
            consumer.acknowledge(records.get(i), AcknowledgeType.valueOf(words[Math.min(i + 2, words.length - 1)].toUpperCase()));
        }
        Optional<KafkaException> failure = consumer.commitSync().values().stream().flatMap(Optional::stream).findAny();
        return failure.map(error -> error.getClass().getSimpleName()).orElse("ok");
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, ShareConsumers> members = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            String reply = "ok";
            switch (words[0]) {
                case "join" -> members.put(words[1], new ShareConsumers(arguments[0], words[2], words[3], Integer.parseInt(words[4])));
                case "poll" -> reply = members.get(words[1]).poll(Long.parseLong(words[2]));
                case "acknowledge" -> reply = members.get(words[1]).acknowledge(words);
                case "close" -> members.remove(words[1]).consumer.close();
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println("> " + reply);
        }
        System.exit(0);
    }
}
