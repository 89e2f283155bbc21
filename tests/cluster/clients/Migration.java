import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.token.delegation.DelegationToken;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * The Java client of migration.py. It reads one command per line, prints the result, and then a line "done".
 *
 * <p>Arguments: the PLAINTEXT address, the SASL_PLAINTEXT address, a seed, a directory for Kafka Streams, and for a secured
 * cluster a file with client properties.
 */
public class Migration {
    private static final String STRINGS = "org.apache.kafka.common.serialization.String";
    private static final String DATA = "data";
    private static String plain, sasl, streamsDirectory;
    private static Random random;
    private static final Properties security = new Properties();
    private static final TreeSet<String> lines = new TreeSet<>();

    public static void main(String[] arguments) throws Exception {
        plain = arguments[0];
        sasl = arguments[1];
        random = new Random(Long.parseLong(arguments[2]));
        streamsDirectory = arguments[3];
        if (arguments.length > 4)
            security.load(new FileReader(arguments[4]));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            lines.clear();
            try (Admin admin = Admin.create(settings())) {
                switch (words[0]) {
                    case "topics" -> createTopics(admin);
                    case "security" -> createSecurity(admin);
                    case "modern" -> createModern(admin);
                    case "config" -> set(admin, ConfigResource.Type.valueOf(words[1]), words[2], words[3], words[4]);
                    case "acl" -> admin.createAcls(List.of(new AclBinding(new ResourcePattern(ResourceType.TOPIC, words[3], PatternType.LITERAL),
                            new AccessControlEntry(words[2], words[4], AclOperation.ALL, AclPermissionType.valueOf(words[1]))))).all().get();
                    case "elect" -> electPreferredLeaders(admin);
                    case "reject" -> reject(words[1], words[2]);
                    case "consume" -> consume(words[1], words[2], Integer.parseInt(words[3]), words.length > 4);
                    case "transact" -> transact(words[1], words[2]);
                    case "end" -> admin.listOffsets(Map.of(new TopicPartition(words[1], 0), OffsetSpec.latest())).all().get()
                            .values().forEach(info -> lines.add("" + info.offset()));
                    case "committed" -> admin.listConsumerGroupOffsets(words[1]).partitionsToOffsetAndMetadata().get()
                            .forEach((partition, committed) -> lines.add(partition + " " + committed.offset()));
                    case "describe" -> describe(admin, words[1].equals("modern"));
                    case "groups" -> describeGroups(admin, words[1].equals("modern"));
                    default -> throw new IllegalArgumentException(line);
                }
            }
            lines.forEach(System.out::println);
            System.out.println("done");
        }
    }

    private static Map<String, Object> settings(String... pairs) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", plain,
                "key.serializer", STRINGS + "Serializer", "value.serializer", STRINGS + "Serializer",
                "key.deserializer", STRINGS + "Deserializer", "value.deserializer", STRINGS + "Deserializer",
                "retry.backoff.max.ms", "100", "fetch.max.wait.ms", "50"));
        for (int i = 0; i < pairs.length; i += 2)
            all.put(pairs[i], pairs[i + 1]);
        security.forEach((key, value) -> all.put((String) key, value));
        return all;
    }

    private static Admin authenticatedAdmin() {
        return Admin.create(settings("bootstrap.servers", sasl, "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "PLAIN", "sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=secret;"));
    }

    private static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + 90_000_000_000L; !condition.call(); Thread.sleep(20))
            if (System.nanoTime() > end)
                throw new IllegalStateException("timed out waiting for " + what);
    }

    @SafeVarargs
    private static <T> T any(T... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private static void set(Admin admin, ConfigResource.Type type, String name, String key, String value) throws Exception {
        AlterConfigOp change = new AlterConfigOp(new ConfigEntry(key, value),
                value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change))).all().get();
    }

    // ---- what is stored ---------------------------------------------------------------------------------------------

    private static void createTopics(Admin admin) throws Exception {
        short replicas = (short) admin.describeCluster().nodes().get().size();
        List<NewTopic> topics = new ArrayList<>(List.of(new NewTopic(DATA, 2, replicas)));
        for (int i = 0; i < 6; i++)
            topics.add(new NewTopic("topic-" + i, 1 + random.nextInt(3), replicas).configs(any(Map.of(),
                    Map.of("cleanup.policy", "compact", "delete.retention.ms", "" + random.nextInt(1 << 30)),
                    Map.of("retention.ms", "-1", "compression.type", "zstd", "leader.replication.throttled.replicas", "*"))));
        admin.createTopics(topics).all().get();
        admin.deleteTopics(List.of("topic-" + random.nextInt(6))).all().get();
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings())) {
            for (int i = 0; i < 40; i++)
                producer.send(new ProducerRecord<>(DATA, i % 2, "key", "value"));
        }
        set(admin, ConfigResource.Type.BROKER, "", "log.retention.ms", "-2");
        set(admin, ConfigResource.Type.BROKER, "", "plugin.setting", "a\0b");
        set(admin, ConfigResource.Type.BROKER, "1", "num.io.threads", "" + (5 + random.nextInt(8)));
    }

    /** Random sequences of additions, replacements and removals. */
    private static void createSecurity(Admin admin) throws Exception {
        Set<List<Object>> credentials = new HashSet<>();
        for (int i = 0; i < 24; i++) {
            boolean isLast = i == 23, removes = !isLast && random.nextInt(3) == 0;
            AclBinding acl = new AclBinding(
                    new ResourcePattern(any(ResourceType.TOPIC, ResourceType.GROUP), "secret", any(PatternType.LITERAL, PatternType.PREFIXED)),
                    new AccessControlEntry("User:" + any("ann", "bé"), "*", AclOperation.READ, any(AclPermissionType.ALLOW, AclPermissionType.DENY)));
            (removes ? admin.deleteAcls(List.of(acl.toFilter())).all() : admin.createAcls(List.of(acl)).all()).get();

            Map<String, String> entity = new HashMap<>();
            for (String type : any(List.of("user"), List.of("client-id"), List.of("user", "client-id")))
                entity.put(type, type.equals("user") ? any("ann", null) : any("app", null));
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(
                    any("producer_byte_rate", "consumer_byte_rate"), removes ? null : 1e9 + random.nextInt(1000)))))).all().get();

            String user = any("ann", "bob", "bé");
            ScramMechanism mechanism = any(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512);
            boolean deletes = removes && credentials.remove(List.of(user, mechanism));
            if (!deletes)
                credentials.add(List.of(user, mechanism));
            admin.alterUserScramCredentials(List.of(deletes ? new UserScramCredentialDeletion(user, mechanism)
                    : new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, 4096 + i), "password"))).all().get();
        }
        try (Admin owner = authenticatedAdmin()) {
            List<DelegationToken> tokens = new ArrayList<>();
            for (int i = 0; i < 3; i++)
                tokens.add(owner.createDelegationToken().delegationToken().get());
            await("the tokens", () -> owner.describeDelegationToken().delegationTokens().get().size() == 3);
            byte[] hmac = tokens.get(random.nextInt(3)).hmac();
            // Apache Kafka's controller may learn of a token later than its brokers.
            await("the expiry of a token", () -> owner.expireDelegationToken(hmac).expiryTimestamp().toCompletionStage()
                    .handle((time, error) -> error == null).toCompletableFuture().get());
        }
    }

    /** What only a recent metadata.version has. */
    private static void createModern(Admin admin) throws Exception {
        set(admin, ConfigResource.Type.GROUP, "shared", "share.auto.offset.reset", "earliest");
        set(admin, ConfigResource.Type.GROUP, "unused", "consumer.session.timeout.ms", "" + (45000 + random.nextInt(9000)));
        try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(settings("group.id", "shared"))) {
            consumer.subscribe(List.of(DATA));
            await("the share group", () -> !consumer.poll(Duration.ofMillis(100)).isEmpty());
            consumer.commitSync();
        }
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(DATA, Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> { });
        Properties properties = new Properties();
        properties.putAll(Map.of("bootstrap.servers", plain, "application.id", "streamed", "group.protocol", "streams",
                "state.dir", streamsDirectory));
        properties.putAll(security);
        try (KafkaStreams streams = new KafkaStreams(builder.build(), properties)) {
            streams.setUncaughtExceptionHandler(error -> {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
                return null;
            });
            streams.start();
            await("the streams group", () -> streams.state() == KafkaStreams.State.RUNNING);
            streams.close(org.apache.kafka.streams.CloseOptions.groupMembershipOperation(
                    org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }
        // An empty group without offsets would expire.
        admin.alterStreamsGroupOffsets("streamed", Map.of(new TopicPartition(DATA, 0), new OffsetAndMetadata(1))).all().get();
    }

    /** Joins and prints the positions that it is given. Commits `offset` unless that is negative. A static member stays. */
    private static void consume(String group, String protocol, int offset, boolean isStatic) throws Exception {
        Map<String, Object> settings = settings("group.id", group, "group.protocol", protocol, "enable.auto.commit", "false");
        if (isStatic)
            settings.put("group.instance.id", "instance");
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings)) {
            consumer.subscribe(List.of(DATA));
            await("an assignment in " + group, () -> {
                consumer.poll(Duration.ofMillis(20));
                return consumer.assignment().size() == 2;
            });
            consumer.committed(consumer.assignment()).forEach((partition, committed) ->
                    lines.add(partition + " " + (committed == null ? -1 : committed.offset())));
            for (TopicPartition partition : offset < 0 ? Set.<TopicPartition>of() : consumer.assignment())
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(offset, "note " + random.nextInt())));
        }
    }

    private static void transact(String id, String topic) {
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings("transactional.id", id))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, "key", "value"));
            producer.commitTransaction();
        }
    }

    /** Writes a record to each partition and prints their values. The share group with the topic's name rejects them. */
    private static void reject(String topic, String prefix) throws Exception {
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings())) {
            for (PartitionInfo info : producer.partitionsFor(topic)) {
                lines.add(prefix + info.partition());
                producer.send(new ProducerRecord<>(topic, info.partition(), "key", prefix + info.partition())).get();
            }
        }
        Set<String> left = new HashSet<>(lines);
        try (KafkaShareConsumer<String, String> consumer =
                new KafkaShareConsumer<>(settings("group.id", topic, "share.acknowledgement.mode", "explicit"))) {
            consumer.subscribe(List.of(topic));
            await("the records to reject", () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> consumer.acknowledge(record, AcknowledgeType.REJECT));
                consumer.commitSync().forEach((partition, error) -> {
                    if (error.isEmpty())
                        left.remove(prefix + partition.partition());
                });
                return left.isEmpty();
            });
        }
    }

    /** Returns when all replicas are in sync and the preferred ones lead. */
    private static void electPreferredLeaders(Admin admin) throws Exception {
        await("the preferred leaders", () -> {
            admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
            Thread.sleep(300);
            return allTopics(admin).stream().flatMap(topic -> topic.partitions().stream())
                    .allMatch(info -> info.isr().size() == info.replicas().size() && info.replicas().get(0).equals(info.leader()));
        });
    }

    // ---- what can be described --------------------------------------------------------------------------------------

    private static void describe(Admin admin, boolean isModern) throws Exception {
        lines.add("cluster " + admin.describeCluster().clusterId().get());
        admin.describeFeatures().featureMetadata().get().finalizedFeatures().forEach((name, range) -> lines.add("feature " + name + " " + range));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> lines.add("acl " + acl));
        admin.describeUserScramCredentials().all().get().forEach((user, description) ->
                description.credentialInfos().forEach(info -> lines.add("scram " + user + " " + info)));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, values) ->
                lines.add("quota " + new TreeMap<>(entity.entries()) + " " + new TreeMap<>(values)));
        try (Admin owner = authenticatedAdmin()) {
            owner.describeDelegationToken().delegationTokens().get().forEach(token -> lines.add("token " + token.tokenInfo() + " " + token.hmacAsBase64String()));
        }
        List<ConfigResource> resources = new ArrayList<>();
        List<Integer> brokers = admin.describeCluster().nodes().get().stream().map(Node::id).toList();
        if (isModern) {
            resources.addAll(admin.listConfigResources().all().get());
        } else { // Kafka 3.9 cannot list them
            brokers.forEach(id -> resources.add(new ConfigResource(ConfigResource.Type.BROKER, "" + id)));
            allTopics(admin).forEach(topic -> resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic.name())));
        }
        resources.removeIf(resource -> resource.type() == ConfigResource.Type.BROKER_LOGGER);
        resources.add(new ConfigResource(ConfigResource.Type.BROKER, ""));
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> config.entries().forEach(entry ->
                lines.add("config " + resource + " " + entry.name() + "=" + entry.value() + " " + entry.source())));
        // Not isCordoned: Kafka 4.3 sets it only when cordoned.log.dirs changes while it runs. The key itself is compared.
        admin.describeLogDirs(brokers).allDescriptions().get().values().forEach(directories -> directories.forEach((path, directory) ->
                directory.replicaInfos().keySet().forEach(partition -> lines.add("replica " + partition + " in " + path))));
        describeTopics(admin);
        describeGroups(admin, isModern);
        List<String> ids = admin.listTransactions().all().get().stream().map(TransactionListing::transactionalId).toList();
        admin.describeTransactions(ids).all().get().forEach((id, description) -> lines.add("transaction " + id + " " + description));
    }

    private static Collection<TopicDescription> allTopics(Admin admin) throws Exception {
        return admin.describeTopics(admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get()).allTopicNames().get().values();
    }

    private static void describeTopics(Admin admin) throws Exception {
        List<TopicPartition> partitions = new ArrayList<>();
        for (TopicDescription topic : allTopics(admin)) {
            lines.add("topic " + topic.name() + " " + topic.topicId() + " " + topic.isInternal() + " " + topic.authorizedOperations());
            for (TopicPartitionInfo info : topic.partitions()) // an ISR is in the order in which its members have joined
                lines.add("partition " + topic.name() + " " + Arrays.asList(info.partition(), info.leader(), info.replicas(),
                        info.isr().stream().map(Node::id).sorted().toList(), info.elr(), info.lastKnownElr()));
            for (TopicPartitionInfo info : topic.isInternal() ? List.<TopicPartitionInfo>of() : topic.partitions())
                partitions.add(new TopicPartition(topic.name(), info.partition()));
        }
        for (OffsetSpec end : List.of(OffsetSpec.earliest(), OffsetSpec.latest())) {
            Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
            partitions.forEach(partition -> wanted.put(partition, end));
            admin.listOffsets(wanted).all().get().forEach((partition, info) ->
                    lines.add("bound " + partition + " " + end.getClass().getSimpleName() + " " + info.offset()));
        }
        admin.describeProducers(partitions).all().get().forEach((partition, state) ->
                state.activeProducers().forEach(producer -> lines.add("producer " + partition + " " + producer)));
    }

    private static void describeGroups(Admin admin, boolean isModern) throws Exception {
        for (GroupListing listing : admin.listGroups().all().get()) {
            String id = listing.groupId();
            GroupType type = isModern ? listing.type().orElseThrow() : listing.type().orElse(GroupType.CLASSIC);
            lines.add("group " + id + " " + type + " " + (type == GroupType.SHARE ? admin.describeShareGroups(List.of(id)).all()
                    : type == GroupType.STREAMS ? admin.describeStreamsGroups(List.of(id),
                            new DescribeStreamsGroupsOptions().includeAuthorizedOperations(true)).all()
                    : admin.describeConsumerGroups(List.of(id)).all()).get());
            if (type != GroupType.SHARE)
                admin.listConsumerGroupOffsets(id).partitionsToOffsetAndMetadata().get().forEach((partition, offset) ->
                        lines.add("offset " + id + " " + partition + " " + offset));
        }
        if (isModern)
            admin.listShareGroupOffsets(Map.of("shared", new ListShareGroupOffsetsSpec())).all().get().get("shared")
                    .forEach((partition, offset) -> lines.add("share-offset " + partition + " " + offset));
    }
}
