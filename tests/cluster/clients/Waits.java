// waits.c with Kafka's own producer: Waits BOOTSTRAP TOPIC FILE PATIENCE_MS
import java.io.FileWriter;
import java.io.PrintWriter;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.LongSerializer;

public class Waits {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "request.timeout.ms", arguments[3],
            "socket.connection.setup.timeout.ms", Math.min(Long.parseLong(arguments[3]), 10000));
        KafkaProducer<Long, Long> producer = new KafkaProducer<>(settings, new LongSerializer(), new LongSerializer());
        PrintWriter file = new PrintWriter(new FileWriter(arguments[2]), true);
        while (true) {
            long sent = System.currentTimeMillis();
            producer.send(new ProducerRecord<>(arguments[1], 0, null, sent), (where, error) -> {
                if (error == null)
                    file.println(sent + " " + System.currentTimeMillis());
                else
                    error.printStackTrace();
            });
            Thread.sleep(5);
        }
    }
}
