// One run in the shape of the OpenMessaging benchmark: four producers send records of 1 KiB without keys at a fixed rate, and a group of
// four consumers reads them. All clients are in this process, so they share a clock. It prints one JSON object.
//
// usage: java OpenMessaging.java BOOTSTRAP TOPIC RECORDS_PER_SECOND WARM_UP_SECONDS SECONDS [CLIENT_PROPERTIES]

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.HdrHistogram.Histogram;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

public final class OpenMessaging {
    private static final int CLIENTS = 4, RECORD_BYTES = 1024, WAIT_SECONDS = 300;

    private final String topic;
    private final Properties settings = new Properties();
    private final Map<Integer, Integer> assignedCounts = new ConcurrentHashMap<>();
    private final LongAdder acknowledged = new LongAdder(), acknowledgedInTime = new LongAdder(), consumed = new LongAdder();
    private final Histogram publish = new Histogram(3), delay = new Histogram(3), endToEnd = new Histogram(3);
    private volatile long startNs, measureNs, endNs;
    private volatile int partitionCount;
    private volatile boolean isOver;

    private OpenMessaging(String bootstrap, String topic, Properties overrides) {
        this.topic = topic;
        settings.putAll(Map.of("acks", "all", "linger.ms", "1", "batch.size", "131072", "auto.offset.reset", "earliest"));
        settings.putAll(overrides);
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", topic));
    }

    public static void main(String[] words) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error.toString()));
        new OpenMessaging(words[0], words[1], words.length > 5 ? Utils.loadProps(words[5]) : new Properties())
            .run(Double.parseDouble(words[2]), Double.parseDouble(words[3]), Double.parseDouble(words[4]));
    }

    private void run(double rate, double warmUpSeconds, double seconds) throws InterruptedException {
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
            partitionCount = producers.get(i).partitionsFor(topic).size();
        }
        List<Thread> consumers = start(this::consume);
        await(this::isAssigned, "The consumers did not get their partitions.");
        startNs = System.nanoTime();
        measureNs = startNs + (long) (warmUpSeconds * 1e9);
        endNs = measureNs + (long) (seconds * 1e9);
        for (Thread thread : start(index -> produce(producers.get(index), index, rate)))
            thread.join();
        await(() -> consumed.sum() >= acknowledged.sum(), "The consumers did not read every acknowledged record.");
        isOver = true;
        for (Thread thread : consumers)
            thread.join();
        if (consumed.sum() != acknowledged.sum() || publish.getTotalCount() == 0)
            fail(acknowledged + " records were acknowledged, " + consumed + " consumed and " + publish.getTotalCount() + " measured.");
        System.out.printf(Locale.ROOT, "{\"rate\": %f, %s, %s, %s}%n", acknowledgedInTime.sum() / seconds,
            percentiles("publish", publish), percentiles("end-to-end", endToEnd), percentiles("delay", delay));
    }

    private boolean isAssigned() {
        return assignedCounts.size() == CLIENTS && !assignedCounts.containsValue(0)
            && assignedCounts.values().stream().mapToInt(count -> count).sum() == partitionCount;
    }

    private void produce(KafkaProducer<byte[], byte[]> producer, int index, double rate) {
        Histogram latencies = new Histogram(3), delays = new Histogram(3);
        byte[] payload = new byte[RECORD_BYTES];
        new Random(index).nextBytes(payload);
        for (long number = index; ; number += CLIENTS) {
            long dueNs = startNs + (long) (number * 1e9 / rate);
            while (System.nanoTime() < dueNs)
                LockSupport.parkNanos(dueNs - System.nanoTime());
            long sentNs = System.nanoTime();
            if (sentNs >= endNs)
                break;
            if (sentNs >= measureNs)
                delays.recordValue(sentNs - dueNs);
            producer.send(new ProducerRecord<>(topic, ByteBuffer.wrap(payload.clone()).putLong(sentNs).array()), (metadata, error) -> {
                long nowNs = System.nanoTime();
                if (error != null)
                    fail(error.toString());
                acknowledged.increment();
                if (nowNs >= measureNs && nowNs < endNs)
                    acknowledgedInTime.increment();
                if (sentNs >= measureNs)
                    latencies.recordValue(nowNs - sentNs);
            });
        }
        producer.close();
        merge(publish, latencies);
        merge(delay, delays);
    }

    private void consume(int index) {
        Histogram latencies = new Histogram(3);
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!isOver) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    if (record.value().length != RECORD_BYTES) // written when the topic was created
                        continue;
                    long sentNs = ByteBuffer.wrap(record.value()).getLong();
                    if (sentNs >= measureNs)
                        latencies.recordValue(System.nanoTime() - sentNs);
                    consumed.increment();
                }
                if (startNs == 0)
                    assignedCounts.put(index, consumer.assignment().size());
            }
        }
        merge(endToEnd, latencies);
    }

    private static synchronized void merge(Histogram total, Histogram part) {
        total.add(part);
    }

    private static String percentiles(String name, Histogram nanoseconds) {
        return String.format(Locale.ROOT, "\"%1$s-p50\": %2$f, \"%1$s-p99\": %3$f, \"%1$s-p99.9\": %4$f", name,
            nanoseconds.getValueAtPercentile(50) / 1e6, nanoseconds.getValueAtPercentile(99) / 1e6,
            nanoseconds.getValueAtPercentile(99.9) / 1e6);
    }

    private static List<Thread> start(IntConsumer client) {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            int index = i;
            threads.add(new Thread(() -> client.accept(index)));
            threads.get(i).start();
        }
        return threads;
    }

    private static void await(BooleanSupplier condition, String failure) throws InterruptedException {
        for (int i = 0; !condition.getAsBoolean(); i++) {
            if (i == WAIT_SECONDS * 10)
                fail(failure);
            Thread.sleep(100);
        }
    }

    private static void fail(String reason) {
        System.err.println(reason);
        Runtime.getRuntime().halt(1);
    }
}
