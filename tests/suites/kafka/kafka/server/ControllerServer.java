package kafka.server;

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;

import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import scala.Option;

/** A controller as Kafka's integration tests know it, in a process of its own. */
public class ControllerServer {
    private final SharedServer shared;
    private final CompletableFuture<Integer> port = new CompletableFuture<>();

    public ControllerServer(SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata metadata) {
        this.shared = shared;
        shared.testLevels = metadata;
    }

    public void startup() {
        shared.bind();
        port.complete(shared.node.port(shared.controllerListener()));
        shared.start();
        shared.node.awaitController(shared.controllerListener());
        if (NodeProcess.IS_RINGMAIN)
            ElectionMeter.of(shared.node);
    }

    public void shutdown() {
        shared.stopController();
    }

    public void awaitShutdown() { }

    public CompletableFuture<Integer> socketServerFirstBoundPortFuture() {
        return port;
    }

    public SharedServer sharedServer() {
        return shared;
    }

    public KafkaConfig config() {
        return shared.controllerConfig();
    }

    public String clusterId() {
        return shared.clusterId();
    }

    public SocketServer socketServer() {
        return Inside.only(SocketServer.class, Map.of("boundPort", listener -> shared.node.port(((ListenerName) listener[0]).value())));
    }

    public KafkaRaftManager<?> raftManager() {
        return shared.raftManager();
    }

    public Option<?> authorizerPlugin() {
        return Option.empty();
    }

    public Controller controller() {
        return Inside.only(Controller.class, Map.<String, Function<Object[], Object>>of(
            "isActive", none -> isActive(),
            "findAllTopicIds", none -> CompletableFuture.completedFuture(
                shared.anyBroker().map(BrokerServer::new).orElseThrow().metadataCache().topicNamesToIds()),
            "findTopicIds", names -> CompletableFuture.completedFuture(((Collection<?>) names[1]).stream()
                .collect(Collectors.toMap(name -> name, name -> topicId((String) name)))),
            "waitForReadyBrokers", count -> CompletableFuture.supplyAsync(() -> awaitBrokers((int) count[0]))));
    }

    private ResultOrError<Uuid> topicId(String name) {
        Uuid id = shared.anyBroker().map(BrokerServer::new).map(broker -> broker.metadataCache().getTopicId(name)).orElse(Uuid.ZERO_UUID);
        return id.equals(Uuid.ZERO_UUID) ? new ResultOrError<>(new ApiError(Errors.UNKNOWN_TOPIC_OR_PARTITION)) : new ResultOrError<>(id);
    }

    private boolean isActive() {
        var quorum = Asked.quorum(shared.node.port(shared.controllerListener()));
        return quorum != null && quorum.leaderId() == shared.nodeId();
    }

    /** Brokers start only when they take part, so nothing is left to wait for. */
    private Void awaitBrokers(int count) {
        return null;
    }
}
