// Kafka's Java producer and consumer in a JVM that stays warm between runs. Records are 1 KiB of JSON that lz4 compresses about 5:1.
//
// usage: java -cp 'build/kafka/libs/*' bench/run/JavaLoad.java
//
// A run takes two lines of standard input. The first has KEY=VALUE words; the clients connect, and {} is printed. The second, which is
// empty, starts the load, and the result is printed as one JSON object. The process fails unless every record was acknowledged, the
// partitions grew by exactly that many, and every consumer has read the same records. So the topic must have no other producer.
//
//   topic=NAME    an existing topic
//   seconds=S     how long the producers send
//   warm=S        the first seconds of these, which count neither for the latencies nor for the rate "sustained" (default: a tenth)
//   rate=N        records per second of all producers together (default: as many as possible)
//   producers=N   default 1
//   groups=N      consumer groups of one consumer each (default 0)
//   bytes=N       truncates the records to N bytes
//   keyed=true    gives the records random keys
//   copy=B/T      the consumers read the topic T of the brokers B, which is a copy with the same offsets
//   backlog=N     writes N records before the run, which then ends when the consumers have caught up, and fails if that takes S seconds
//
// All other keys are settings of the clients, such as bootstrap.servers and compression.type.

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class JavaLoad {
    private static final int RECORD_BYTES = 1024, WAIT_SECONDS = 120;
    private static final int TIME_AT = 9, TIME_LETTERS = 16; // the field of a record that holds the time at which it was due
    private static final double UNTIMED_SHARE = 0.1; // the start of a run, whose latencies are not counted
    private static final double CAUGHT_UP_SECONDS = 0.1;
    private static final byte[][] VALUES = IntStream.range(0, 2048).mapToObj(JavaLoad::json).toArray(byte[][]::new);
    private static final byte[][] KEYS = IntStream.range(0, 65536).mapToObj(i -> ("user-" + i).getBytes(US_ASCII)).toArray(byte[][]::new);

    /** The number of records, and the sum of their times as a checksum. */
    private static final class Tally {
        final LongAdder count = new LongAdder(), checksum = new LongAdder();

        void add(long dueNs) {
            checksum.add(dueNs);
            count.increment();
        }
    }

    private final Properties settings = new Properties();
    private final String topic;
    private final String[] copy; // the brokers and the topic of the consumers
    private final double seconds, warmSeconds, rate;
    private final int producerCount, backlog, recordBytes;
    private final boolean isKeyed;
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private final List<Tally> consumed;
    private final Tally acknowledged = new Tally();
    private final LongAdder sent = new LongAdder(), joined = new LongAdder();
    private final Histogram publish = new ConcurrentHistogram(3), endToEnd = new ConcurrentHistogram(3);
    private KafkaConsumer<byte[], byte[]> observer;
    private Map<TopicPartition, Long> firstOffsets;
    private List<Thread> consumers;
    private volatile long timedFromNs = Long.MAX_VALUE, endNs;
    private volatile boolean isStarted, isOver;

    private JavaLoad(String line) {
        for (String word : line.trim().split(" +")) {
            String[] pair = word.split("=", 2);
            require(pair.length == 2, "Expected KEY=VALUE, but found '" + word + "'.");
            settings.put(pair[0], pair[1]);
        }
        topic = take("topic", null);
        copy = take("copy", settings.get("bootstrap.servers") + "/" + topic).split("/(?=[^/]*$)");
        require(copy.length == 2, "Expected copy=BROKERS/TOPIC.");
        seconds = Double.parseDouble(take("seconds", null));
        warmSeconds = Double.parseDouble(take("warm", String.valueOf(UNTIMED_SHARE * seconds)));
        rate = Double.parseDouble(take("rate", "0"));
        producerCount = Integer.parseInt(take("producers", "1"));
        backlog = Integer.parseInt(take("backlog", "0"));
        recordBytes = Integer.parseInt(take("bytes", String.valueOf(RECORD_BYTES)));
        require(recordBytes >= TIME_AT + TIME_LETTERS && recordBytes <= RECORD_BYTES,
            "A record must have " + (TIME_AT + TIME_LETTERS) + " to " + RECORD_BYTES + " bytes.");
        isKeyed = Boolean.parseBoolean(take("keyed", "false"));
        consumed = IntStream.range(0, Integer.parseInt(take("groups", "0"))).mapToObj(i -> new Tally()).toList();
    }

    public static void main(String[] words) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> require(false, error.toString()));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, US_ASCII));
        for (String line; (line = input.readLine()) != null;) {
            JavaLoad load = new JavaLoad(line);
            load.prepare();
            System.out.println("{}");
            require("".equals(input.readLine()), "Expected an empty line, which starts the run.");
            StringJoiner result = new StringJoiner(", ", "{", "}");
            load.run().forEach((name, value) -> result.add("\"" + name + "\": " + value));
            System.out.println(result);
        }
    }

    private String take(String key, String fallback) {
        require(fallback != null || settings.containsKey(key), "The key " + key + " is required.");
        return settings.containsKey(key) ? (String) settings.remove(key) : fallback;
    }

    /** Each producer sends a record to each leader, so that connecting is not part of the run. */
    private void prepare() throws InterruptedException {
        observer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        for (int i = 0; i < producerCount; i++)
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
        var partitions = producers.get(0).partitionsFor(topic);
        Map<Object, Integer> byLeader = new HashMap<>();
        partitions.forEach(partition -> byLeader.put(partition.leader(), partition.partition()));
        join(start(producerCount, index -> {
            for (int partition : byLeader.values())
                producers.get(index).send(new ProducerRecord<>(topic, partition, null, VALUES[0]), (metadata, error) -> check(error));
            producers.get(index).flush();
        }));
        firstOffsets = observer.endOffsets(partitions.stream().map(one -> new TopicPartition(topic, one.partition())).toList());
        consumers = start(consumed.size(), index -> consume(consumed.get(index)));
        await(() -> joined.sum() == consumed.size(), WAIT_SECONDS, "The consumers did not get their partitions.");
        byte[] value = new byte[recordBytes];
        for (int i = 0; i < backlog; i++)
            send(producers.get(0), value, System.nanoTime());
        producers.get(0).flush();
    }

    private Map<String, Number> run() throws InterruptedException {
        long logStart = sum(observer.beginningOffsets(firstOffsets.keySet()));
        double bytes = batchBytes();
        long startNs = System.nanoTime();
        endNs = startNs + (long) (seconds * 1e9);
        if (rate > 0)
            timedFromNs = startNs + (backlog > 0 ? 0 : (long) (warmSeconds * 1e9));
        isStarted = true;
        Map<String, Number> result = new HashMap<>();
        List<Thread> senders = start(producerCount, index -> produce(index, startNs));
        if (backlog > 0) {
            await(() -> lag() <= CAUGHT_UP_SECONDS * rate, seconds, "The consumers did not catch up with the producers.");
            endNs = System.nanoTime();
            result.put("drain", 1e3 * backlog * recordBytes / (endNs - startNs));
        } else {
            sleepUntil(startNs + (long) (warmSeconds * 1e9));
            long warmRecords = acknowledged.count.sum(), warmNs = System.nanoTime();
            sleepUntil(endNs);
            result.put("sustained", 1e9 * (acknowledged.count.sum() - warmRecords) / Math.max(1, System.nanoTime() - warmNs));
        }
        join(senders);
        await(() -> lag() <= 0, WAIT_SECONDS, "The consumers did not read every acknowledged record.");
        long records = sent.sum() - backlog;
        result.putAll(Map.of("records", records, "rate", 1e9 * records / (System.nanoTime() - startNs), "bytes", batchBytes() - bytes));
        result.put("deleted", sum(observer.beginningOffsets(firstOffsets.keySet())) - logStart);
        isOver = true;
        producers.forEach(KafkaProducer::close);
        join(consumers);
        verify();
        observer.close();
        addPercentiles(result, "", publish);
        if (backlog == 0)
            addPercentiles(result, "end-to-end-", endToEnd);
        return result;
    }

    private void verify() {
        long count = sent.sum(), appended = sum(observer.endOffsets(firstOffsets.keySet())) - sum(firstOffsets);
        require(count > 0 && acknowledged.count.sum() == count && appended == count,
            count + " records were sent, " + acknowledged.count + " acknowledged and " + appended + " appended.");
        for (Tally tally : consumed)
            require(tally.count.sum() == count && tally.checksum.sum() == acknowledged.checksum.sum(),
                "The " + tally.count + " records that a consumer has read are not the " + count + " that were acknowledged.");
    }

    private void produce(int index, long startNs) {
        byte[] value = new byte[recordBytes];
        long number = index;
        do {
            send(producers.get(index), value, rate > 0 ? sleepUntil(startNs + (long) (number * 1e9 / rate)) : System.nanoTime());
            number += producerCount;
        } while ((rate > 0 ? startNs + (long) (number * 1e9 / rate) : System.nanoTime()) < endNs);
        producers.get(index).flush();
    }

    /** The producer copies the value into a batch before it returns, so the caller can reuse the array. */
    private void send(KafkaProducer<byte[], byte[]> producer, byte[] value, long dueNs) {
        Random random = ThreadLocalRandom.current();
        System.arraycopy(VALUES[random.nextInt(VALUES.length)], 0, value, 0, recordBytes);
        for (int i = 0; i < TIME_LETTERS; i++)
            value[TIME_AT + i] = (byte) ('a' + (dueNs >>> 4 * i & 15));
        sent.increment();
        producer.send(new ProducerRecord<>(topic, isKeyed ? KEYS[random.nextInt(KEYS.length)] : null, value), (metadata, error) -> {
            check(error);
            count(acknowledged, publish, dueNs);
        });
    }

    private void consume(Tally tally) {
        Properties own = (Properties) settings.clone();
        own.put("bootstrap.servers", copy[0]);
        own.put("group.id", "ringmain-bench-" + UUID.randomUUID());
        try (var consumer = new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(copy[1]), new ConsumerRebalanceListener() {
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                    require(isOver, "A consumer lost its partitions.");
                }

                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    partitions.forEach(partition -> consumer.seek(partition, firstOffsets.get(new TopicPartition(topic, partition.partition()))));
                    consumer.pause(partitions);
                    joined.increment();
                }
            });
            while (!isStarted)
                consumer.poll(Duration.ofMillis(10));
            consumer.resume(consumer.assignment());
            while (!isOver)
                for (var record : consumer.poll(Duration.ofMillis(100)))
                    count(tally, endToEnd, timeOf(record.value()));
        }
    }

    private void count(Tally tally, Histogram latencies, long dueNs) {
        if (dueNs >= timedFromNs)
            latencies.recordValue((System.nanoTime() - dueNs) / 1000);
        tally.add(dueNs);
    }

    private long lag() {
        return consumed.stream().mapToLong(tally -> acknowledged.count.sum() - tally.count.sum()).max().orElse(0);
    }

    private double batchBytes() {
        return producers.stream().flatMap(producer -> producer.metrics().values().stream())
            .filter(metric -> metric.metricName().name().equals("byte-total")).mapToDouble(metric -> (Double) metric.metricValue()).sum();
    }

    private static long timeOf(byte[] value) {
        long dueNs = 0;
        for (int i = 0; i < TIME_LETTERS; i++)
            dueNs |= (long) (value[TIME_AT + i] - 'a') << 4 * i;
        return dueNs;
    }

    private static byte[] json(int seed) {
        Random random = new Random(seed);
        String[] states = {"ordered", "packed", "shipped", "returned"};
        StringJoiner text = new StringJoiner(",", "{\"time\":\"" + "a".repeat(TIME_LETTERS) + "\",\"order\":\""
            + new UUID(random.nextLong(), random.nextLong()) + "\",\"items\":[", "]}");
        for (int i = 0; i < 7; i++)
            text.add("{\"product\":" + random.nextInt(100000) + ",\"currency\":\"EUR\",\"warehouse\":\"central\",\"price\":"
                + random.nextInt(1000) + ",\"delivery\":\"standard\",\"discounted\":false,\"state\":\"" + states[random.nextInt(4)] + "\"}");
        return (text + " ".repeat(RECORD_BYTES - text.length())).getBytes(US_ASCII);
    }

    private static void addPercentiles(Map<String, Number> result, String prefix, Histogram microseconds) {
        if (microseconds.getTotalCount() > 0)
            for (int percent : new int[] {50, 99})
                result.put(prefix + "p" + percent, microseconds.getValueAtPercentile(percent) / 1e3);
    }

    private static long sum(Map<TopicPartition, Long> offsets) {
        return offsets.values().stream().mapToLong(offset -> offset).sum();
    }

    private static long sleepUntil(long dueNs) {
        while (System.nanoTime() < dueNs)
            LockSupport.parkNanos(dueNs - System.nanoTime());
        return dueNs;
    }

    private static List<Thread> start(int count, IntConsumer client) {
        List<Thread> threads = IntStream.range(0, count).mapToObj(index -> new Thread(() -> client.accept(index))).toList();
        threads.forEach(Thread::start);
        return threads;
    }

    private static void join(List<Thread> threads) throws InterruptedException {
        for (Thread thread : threads)
            thread.join();
    }

    private static void await(BooleanSupplier condition, double seconds, String failure) throws InterruptedException {
        for (long beganNs = System.nanoTime(); !condition.getAsBoolean(); Thread.sleep(5))
            require(System.nanoTime() - beganNs < seconds * 1e9, failure);
    }

    private static void check(Exception error) {
        if (error != null)
            require(false, error.toString());
    }

    private static void require(boolean condition, String failure) {
        if (!condition) {
            System.err.println(failure);
            Runtime.getRuntime().halt(1);
        }
    }
}
