// Writes one record to partition 0, and exits with 0 once it is delivered: OneRecord BOOTSTRAP TOPIC [TRANSACTIONAL_ID]
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class OneRecord {
    public static void main(String[] arguments) throws Exception {
        boolean isTransactional = arguments.length > 2;
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0], "retry.backoff.max.ms", 100,
            "delivery.timeout.ms", 600000, "transaction.timeout.ms", 600000));
        if (isTransactional)
            settings.put("transactional.id", arguments[2]);
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (isTransactional) {
                producer.initTransactions();
                producer.beginTransaction();
            }
            producer.send(new ProducerRecord<>(arguments[1], 0, null, "x")).get();
            if (isTransactional)
                producer.commitTransaction();
        }
    }
}
