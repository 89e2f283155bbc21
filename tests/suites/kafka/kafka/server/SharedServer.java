package kafka.server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.bootstrap.BootstrapDirectory;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.properties.MetaPropertiesEnsemble;
import org.apache.kafka.metadata.properties.PropertiesUtils;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.ServerSocketFactory;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Takes the place of Kafka's class of this name in Kafka's integration tests. There it is what broker and controller of a node have
 * in common; here that is a process.
 */
public class SharedServer {
    private static final Set<SharedServer> BROKERS = ConcurrentHashMap.newKeySet();

    private final KafkaConfig config;
    private final MetaPropertiesEnsemble directories;
    private final CompletableFuture<Map<Integer, InetSocketAddress>> voters;
    private final Metrics metrics;
    private boolean isWithoutBroker;
    private volatile long lastSeenOffset = -1;
    final NodeProcess node;

    public SharedServer(KafkaConfig config, MetaPropertiesEnsemble directories, Time time, Metrics metrics,
                        CompletableFuture<Map<Integer, InetSocketAddress>> voters, Collection<InetSocketAddress> bootstrapServers,
                        FaultHandlerFactory faults, ServerSocketFactory sockets) {
        this.config = config;
        this.directories = directories;
        this.metrics = metrics;
        this.voters = voters;
        this.node = new NodeProcess(config.nodeId(), sockets);
    }

    String setting(String key) {
        Object value = config.originals().get(key);
        return value == null ? "" : value.toString();
    }

    String controllerListener() {
        return setting("controller.listener.names").split(",")[0];
    }

    String brokerListener() {
        return Arrays.stream(setting("listeners").split(",")).map(listener -> listener.split("://")[0])
            .filter(name -> !name.equalsIgnoreCase(controllerListener())).findFirst().orElseThrow();
    }

    private boolean hasBothRoles() {
        return setting("process.roles").contains("broker") && setting("process.roles").contains("controller");
    }

    /** The feature levels that the test asks for; null on a node that is not a controller. */
    BootstrapMetadata testLevels;

    /** The ports are known, and may be told to others, before the node runs. */
    void bind() {
        node.bind(setting("listeners"));
    }

    synchronized void start() {
        if (!node.wasStarted()) {
            writeDirectories();
            beginReleased();
        }
        Map<String, Object> settings = new HashMap<>(config.originals());
        if (!settings.containsKey("log.dirs") && !settings.containsKey("log.dir"))
            settings.put("log.dirs", setting("metadata.log.dir"));
        Map<Integer, InetSocketAddress> known = voters.join();
        if (!known.isEmpty())
            settings.put("controller.quorum.voters", known.entrySet().stream()
                .map(voter -> voter.getKey() + "@" + voter.getValue().getHostString() + ":" + voter.getValue().getPort())
                .collect(Collectors.joining(",")));
        if (isWithoutBroker) {
            settings.put("process.roles", "controller");
            settings.put("listeners", Arrays.stream(setting("listeners").split(","))
                .filter(listener -> listener.startsWith(controllerListener())).collect(Collectors.joining(",")));
            settings.remove("advertised.listeners");
            settings.remove("inter.broker.listener.name");
        }
        node.start(settings);
    }

    /** Formatting gives directories ids of its own; tests know those that were chosen before. */
    private void writeDirectories() {
        directories.logDirProps().forEach((folder, properties) -> {
            try {
                PropertiesUtils.writePropertiesFile(properties.toProperties(),
                    Path.of(folder, MetaPropertiesEnsemble.META_PROPERTIES_NAME).toString(), false);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** The tests' clusters begin at levels that are not released yet; here they begin as users' do. */
    private void beginReleased() {
        String folder = directories.metadataLogDir().orElseThrow();
        short released = MetadataVersion.latestProduction().featureLevel();
        if (!Files.exists(Path.of(folder, BootstrapDirectory.BINARY_BOOTSTRAP_FILENAME)))
            return;
        try {
            BootstrapMetadata begin = new BootstrapDirectory(folder).read();
            for (ApiMessageAndVersion record : begin.records())
                if (record.message() instanceof FeatureLevelRecord level && level.name().equals(MetadataVersion.FEATURE_NAME))
                    level.setFeatureLevel((short) Math.min(level.featureLevel(), released));
                else if (record.message() instanceof FeatureLevelRecord level && level.name().matches("(group|share|streams)\\.version")
                    && testLevels != null && testLevels.featureLevel(level.name()) == 0)
                    level.setFeatureLevel((short) 0);
            new BootstrapDirectory(folder).writeBinaryFile(BootstrapMetadata.fromRecords(begin.records(), "released"));
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    /** A broker of this cluster that runs, where there is one. */
    Optional<SharedServer> anyBroker() {
        return BROKERS.stream().filter(broker -> broker.isBrokerRunning() && broker.clusterId().equals(clusterId())).findFirst();
    }

    synchronized void startBroker() {
        BROKERS.add(this);
        if (isWithoutBroker && node.isRunning())
            node.stop();
        isWithoutBroker = false;
        start();
    }

    /** A node that is a controller, too, goes on as that: it is started again with one role. */
    synchronized void stopBroker() {
        if (isClosing())
            node.kill();
        else
            node.stop();
        if (hasBothRoles() && !isClosing()) {
            isWithoutBroker = true;
            start();
        }
    }

    boolean isBrokerRunning() {
        return node.isRunning() && !isWithoutBroker;
    }

    synchronized void stopController() {
        if (isClosing())
            node.kill();
        else
            node.stop();
    }

    /** A test that is over ends its nodes on threads of its kit, and deletes their files. */
    private static boolean isClosing() {
        return Thread.currentThread().getName().startsWith("kafka-cluster-test-kit-");
    }

    // ---- what the tests' own helpers ask for ------------------------------------------------------------------------------

    public KafkaConfig brokerConfig() {
        return config;
    }

    public KafkaConfig controllerConfig() {
        return config;
    }

    public MetaPropertiesEnsemble metaPropsEnsemble() {
        return directories;
    }

    public String clusterId() {
        return directories.clusterId().orElseThrow();
    }

    public int nodeId() {
        return config.nodeId();
    }

    public Metrics metrics() {
        return metrics;
    }

    /** How far the quorum's log is. */
    public KafkaRaftManager<?> raftManager() {
        RaftLog log = Inside.only(RaftLog.class, Map.of("endOffset", none -> new LogOffsetMetadata(offsetOf(-1))));
        KafkaRaftClient<?> client = Inside.only(KafkaRaftClient.class, Map.of("leaderAndEpoch", none -> leader()));
        return Inside.only(KafkaRaftManager.class, Map.of("raftLog", none -> log, "client", none -> client));
    }

    private LeaderAndEpoch leader() {
        return voters.join().values().stream().map(controller -> Asked.quorum(controller.getPort()))
            .filter(quorum -> quorum != null && quorum.errorCode() == 0 && quorum.leaderId() >= 0).findFirst()
            .map(quorum -> new LeaderAndEpoch(OptionalInt.of(quorum.leaderId()), quorum.leaderEpoch())).orElse(LeaderAndEpoch.UNKNOWN);
    }

    /** How far this node was when somebody asked last: that much it has applied by now. */
    public MetadataLoader loader() {
        return Inside.only(MetadataLoader.class, Map.of("lastAppliedOffset", none -> {
            long before = lastSeenOffset;
            lastSeenOffset = offsetOf(nodeId()) - 1;
            return before;
        }));
    }

    /** The end of a node's copy of the metadata log as its leader knows it, of -1 the leader's own; -1: nobody says so. */
    private long offsetOf(int id) {
        for (InetSocketAddress controller : voters.join().values()) {
            var quorum = Asked.quorum(controller.getPort());
            if (quorum == null || quorum.errorCode() != 0)
                continue;
            int wanted = id < 0 ? quorum.leaderId() : id;
            return Stream.concat(quorum.currentVoters().stream(), quorum.observers().stream())
                .filter(replica -> replica.replicaId() == wanted).mapToLong(replica -> replica.logEndOffset()).findFirst().orElse(-1);
        }
        return -1;
    }

    public void stopForBroker() {
        stopBroker();
    }

    public void stopForController() {
        stopController();
    }
}
