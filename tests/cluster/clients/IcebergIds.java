import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.hadoop.HadoopTables;

/** Prints the column "id" of the Iceberg table in a directory, one row on each line. */
public class IcebergIds {
    public static void main(String[] args) throws Exception {
        var table = new HadoopTables(new Configuration()).load(args[0]);
        try (var rows = IcebergGenerics.read(table).select("id").build()) {
            rows.forEach(row -> System.out.println(row.getField("id")));
        }
    }
}
