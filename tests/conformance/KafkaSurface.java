import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Prints the feature levels, control record types and settings of the Apache Kafka on the class path, for gaps.py, as
 * lines of tab-separated fields. Classes that only some releases have are found by reflection.
 */
public class KafkaSurface {
    public static void main(String[] arguments) throws Exception {
        System.out.println("feature\tmetadata.version\t" + MetadataVersion.latestProduction().featureLevel());
        Class<?> features = find("org.apache.kafka.server.common.Feature", "org.apache.kafka.server.common.Features");
        for (Object feature : (Iterable<?>) features.getField("PRODUCTION_FEATURES").get(null)) {
            System.out.println("feature\t" + features.getMethod("featureName").invoke(feature) + "\t"
                    + features.getMethod("latestProduction").invoke(feature));
        }
        Class<?> controls = find("org.apache.kafka.common.record.internal.ControlRecordType",
                "org.apache.kafka.common.record.ControlRecordType");
        for (Object control : controls.getEnumConstants()) {
            System.out.println("control\t" + control + "\t" + controls.getMethod("type").invoke(control));
        }
        print("broker", "org.apache.kafka.server.config.AbstractKafkaConfig");
        print("topic", "org.apache.kafka.storage.internals.log.LogConfig");
        if (MetadataVersion.latestProduction().featureLevel() > 21) { // groups have settings since 4.0
            print("group", "org.apache.kafka.coordinator.group.GroupConfig");
        }
    }

    private static Class<?> find(String name, String formerName) throws ClassNotFoundException {
        try {
            return Class.forName(name);
        } catch (ClassNotFoundException e) {
            return Class.forName(formerName);
        }
    }

    private static void print(String scope, String className) throws Exception {
        Map<String, ConfigDef.ConfigKey> keys = new TreeMap<>();
        for (var field : Class.forName(className).getDeclaredFields()) {
            if (field.getName().equals("CONFIG") || field.getName().equals("CONFIG_DEF")) {
                field.setAccessible(true);
                keys.putAll(((ConfigDef) field.get(null)).configKeys());
            }
        }
        if (keys.isEmpty()) {
            throw new IllegalStateException(className + " no longer defines the " + scope + " settings");
        }
        for (var key : keys.values()) {
            String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
            System.out.println(scope + "\t" + key.name + "\t" + value);
        }
    }
}
