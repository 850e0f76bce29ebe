import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.FieldElement;
import com.squareup.wire.schema.internal.parser.MessageElement;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import com.squareup.wire.schema.internal.parser.TypeElement;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Parses .proto files with Wire, and prints one line for each: the messages in order, with their fields. */
public class Judge {
    static void describe(List<TypeElement> types, List<String> words) {
        for (TypeElement type : types) {
            if (type instanceof MessageElement message) {
                List<FieldElement> fields = new ArrayList<>(message.getFields());
                message.getOneOfs().forEach(oneof -> fields.addAll(oneof.getFields()));
                fields.sort((a, b) -> a.getTag() - b.getTag());
                words.add(message.getName());
                fields.forEach(field -> words.add(field.getName() + "=" + field.getTag()));
                describe(message.getNestedTypes(), words);
            }
        }
    }

    public static void main(String[] files) throws Exception {
        for (String file : files) {
            List<String> words = new ArrayList<>();
            describe(ProtoParser.Companion.parse(Location.get(file), Files.readString(Path.of(file))).getTypes(), words);
            System.out.println(String.join(" ", words));
        }
    }
}
