import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's client for sasl.py. Each line of input is a command and client properties, separated by tabs; each gets one line. */
public class Sasl {
    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split("\t");
            var properties = new Properties();
            for (int i = 1; i < words.length; i++)
                properties.put(words[i].split("=", 2)[0], words[i].split("=", 2)[1]);
            try {
                System.out.println("ok " + (words[0].equals("renew") ? renew(properties) : ask(words[0], properties)));
            } catch (Exception error) {
                System.out.println(String.valueOf(error instanceof ExecutionException ? error.getCause() : error).replace('\n', ' '));
            }
        }
    }

    static String ask(String command, Properties properties) throws Exception {
        try (Admin admin = Admin.create(properties)) {
            if (command.equals("token")) {
                var token = admin.createDelegationToken().delegationToken().get();
                return token.tokenInfo().tokenId() + " " + token.hmacAsBase64String() + " " + token.tokenInfo().owner();
            }
            var broker = new ConfigResource(ConfigResource.Type.BROKER, admin.describeCluster().nodes().get().iterator().next().idString());
            return admin.describeConfigs(List.of(broker)).all().get().get(broker).entries().size() + " settings";
        }
    }

    /** Produces until the producer has re-authenticated twice. Without retries, a closed connection would fail a send. */
    static String renew(Properties properties) throws Exception {
        properties.put("retries", "0");
        properties.put("enable.idempotence", "false");
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            var renewals = producer.metrics().values().stream()
                .filter(metric -> metric.metricName().name().equals("successful-reauthentication-total")).findAny().orElseThrow();
            for (int i = 0; i < 3000 && (Double) renewals.metricValue() < 2; i++) {
                producer.send(new ProducerRecord<>("events", "record " + i)).get();
                Thread.sleep(20);
            }
            return renewals.metricValue() + " renewals";
        }
    }
}
