/* protobuf_format. tests/cluster/registry/protobuf.py compares the conversions with protoc. */
#include "core/registry/schema.h"
#include "io/base/page.h"
#include "tests/support/test.h"

#define PROTO3          "syntax = 'proto3';"
#define MESSAGE(fields) PROTO3 "message M {" fields "} message N {} enum E { Z = 0; ONE = 1; }"
#define KNOWN(type)     MESSAGE("google.protobuf." type " a = 1;")

static struct arena arena;
static struct schema_names names;

static int set_up(void **state)
{
    arena_init(&arena, test_mem(), 48 << 20);
    return 0;
}

static int tear_down(void **state)
{
    arena_fini(&arena);
    return 0;
}

/* Examples are written with single quotes. */
static struct slice quoted(const char *text)
{
    char *copy = arena_string(&arena, text, strlen(text));
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return slice_from_string(copy);
}

static const char *string_of(struct slice text)
{
    return arena_string(&arena, text.data, text.length);
}

static void assert_contains(const char *text, const char *part)
{
    if (text == NULL || strstr(text, string_of(quoted(part))) == NULL)
        fail_msg("%s does not contain %s", text == NULL ? "success" : text, part);
}

static const void *parse_source(struct schema_source source)
{
    names = (struct schema_names){.arena = &arena};
    return protobuf_format.parse(&names, &source);
}

/* imported: the text of the reference "i", or NULL. */
static const void *parse(const char *text, const char *imported)
{
    struct schema_import import = {.name = SLICE_LITERAL("i"), .text = slice_from_string(imported)};
    return parse_source((struct schema_source){slice_from_string(text), &import, imported != NULL, true});
}

static const void *valid(const void *schema)
{
    if (schema == NULL)
        fail_msg("%s", names.why);
    return schema;
}

static const void *parse_leniently(const char *text)
{
    return valid(parse_source((struct schema_source){.text = slice_from_string(text)}));
}

static const char *print(const char *text, enum schema_form form)
{
    return string_of(protobuf_format.print(&names, valid(parse(text, NULL)), form));
}

/* Canonical texts are stored, so a change of this one needs a migration. */
static const char canonical[] =
    "syntax = \"proto3\";\npackage p;\n\nimport \"confluent/meta.proto\";\n\n"
    "message M {\n  map<string, .p.M> by_id = 1;\n  optional bytes b = 2 [deprecated = true, "
    "(confluent.field_meta) = { params: { key: \"a\" }, params: { key: \"b\" }, "
    "tags: \"PII\", tags: \"A\" }];\n}\n";

static void all_spellings_have_one_canonical_text(void **state)
{
    const char *spellings[] = {
        canonical,
        print(canonical, SCHEMA_SERIALIZED),
        "\xef\xbb\xbf" PROTO3 "import 'confluent/meta.proto'; // c\r\n message M { map<string,M> by_id = 0x1;"
        "optional bytes b = 2 [(confluent.field_meta).tags = 'PII', (.confluent.field_meta).tags = '\\101',"
        "(confluent.field_meta).params = {key:'b'}, (confluent.field_meta).params = {key:'a'}, deprecated = true]; }"
        "package p;",
        PROTO3 "package p; import 'confluent/meta.proto';"
               "message M { repeated .p.M.ByIdEntry by_id = 1 [json_name = 'byId']; optional bytes b = 2 ["
               "deprecated = true, (confluent.field_meta) = { doc: '', tags: ['PII', 'A'],"
               "params: [{ value: '', key: 'a' }, { key: 'b' }] }];"
               "message ByIdEntry { option map_entry = true; string key = 1; M value = 2; } }",
    };
    for (size_t i = 0; i < COUNT_OF(spellings); i++)
        assert_string_equal(print(spellings[i], SCHEMA_CANONICAL), canonical);
}

static void normalizing_ignores_the_order_of_imports_and_fields(void **state)
{
    const char *a = MESSAGE(
        "oneof o { E b = 3; E a = 1; } E c = 2;") "import 'google/type/date.proto'; import 'confluent/meta.proto';";
    const char *b = MESSAGE(
        "E c = 2; oneof o { E a = 1; E b = 3; }") "import 'confluent/meta.proto'; import 'google/type/date.proto';";
    assert_string_not_equal(print(a, SCHEMA_CANONICAL), print(b, SCHEMA_CANONICAL));
    assert_string_equal(print(a, SCHEMA_NORMALIZED), print(b, SCHEMA_NORMALIZED));
}

static void every_built_in_file_can_be_imported(void **state)
{
    static const char *const folders[][2] = {
        {"google/protobuf",
         "any api descriptor duration empty field_mask source_context struct timestamp type wrappers cpp_features "
         "go_features java_features compiler/plugin "},
        {"google/type", "calendar_period color date datetime dayofweek decimal expr fraction interval latlng "
                        "localized_text money month phone_number postal_address quaternion timeofday "},
        {"confluent", "meta type/decimal types/decimal type/variant "}};
    for (size_t i = 0; i < COUNT_OF(folders); i++)
        for (const char *at = folders[i][1], *end; (end = strchr(at, ' ')) != NULL; at = end + 1)
            valid(parse(arena_printf(&arena, "import '%s/%.*s.proto';", folders[i][0], (int)(end - at), at), NULL));
}

static void the_features_of_a_language_need_no_reference(void **state)
{
    static const char *const examples[][3] = {
        {"go", "api_level", "API_OPAQUE"}, {"java", "utf8_validation", "VERIFY"}, {"cpp", "string_type", "VIEW"}};
    for (size_t i = 0; i < COUNT_OF(examples); i++) {
        const char *const *each = examples[i];
        const char *text = arena_printf(
            &arena, "edition = '2023'; import 'google/protobuf/%s_features.proto'; option features.(pb.%s).%s = %s;",
            each[0], each[0], each[1], each[2]);
        assert_contains(print(print(text, SCHEMA_SERIALIZED), SCHEMA_CANONICAL), each[2]);
    }
}

static void edition_2024_keeps_visibility_and_option_imports(void **state)
{
    const char *text = "edition = \"2024\";\n\nimport \"google/protobuf/any.proto\";\n"
                       "import option \"google/protobuf/go_features.proto\";\n\n"
                       "local message M {\n  export enum E {\n    Z = 0;\n  }\n}\n";
    assert_string_equal(print(text, SCHEMA_CANONICAL), text);
    assert_string_equal(print(print(text, SCHEMA_SERIALIZED), SCHEMA_CANONICAL), text);
    assert_contains(print("edition = '2024'; import option 'confluent/meta.proto'; import 'google/type/date.proto';",
                          SCHEMA_NORMALIZED),
                    "date.proto';\nimport option");
    valid(parse("edition = '2024'; message local {} message M { local a = 1; }", NULL));
}

static void message_indexes_keep_their_meaning_in_the_canonical_text(void **state)
{
    const char *text = PROTO3 "package p; message M { map<int32, M> m = 1; message A {} }";
    const char *forms[] = {text, print(text, SCHEMA_SERIALIZED)};
    for (int i = 0; i < 2; i++) {
        const struct schema_record_name *list;
        assert_contains(print(forms[i], SCHEMA_CANONICAL), "map<int32, .p.M> m = 1;");
        assert_null(strstr(print(forms[i], SCHEMA_CANONICAL), "map_entry"));
        assert_int_equal(protobuf_format.list_names(&names, parse(print(forms[i], SCHEMA_CANONICAL), NULL), &list), 3);
        assert_true(slice_equal_string(list[0].name, "p.M") && slice_equal(list[0].indexes, SLICE_LITERAL("\0")));
        assert_true(slice_equal_string(list[1].name, "p.M.A") && slice_equal_string(list[2].name, "p.M.A"));
        assert_true(slice_equal(list[1 + i].indexes, SLICE_LITERAL("\4\0\0")));
        assert_true(slice_equal(list[2 - i].indexes, SLICE_LITERAL("\4\0\2")));
    }
    assert_string_equal(print(forms[0], SCHEMA_NORMALIZED), print(forms[1], SCHEMA_NORMALIZED));
}

static void invalid_files_are_refused_with_the_reason(void **state)
{
    static const char *const examples[][3] = {
        {" ", "empty"},
        {"{'type':'string'}", "line 1 at '{'"},
        {MESSAGE("\nE a = 1"), "line 2 at '}'"},
        {"/* a", "inside a comment"},
        {"Cg==", "descriptor is not valid"},
        {"IgUKA2E7Yg==", "invalid name 'a;b'"},
        {"QgPAPgE=", "no import defines"},
        {"syntax = 'proto4';", "proto2 or proto3"},
        {"edition = '2026';", "editions are 2023 and 2024"},
        {"package a-b;", "line 1 at '-'"},
        {"import 'x';", "no reference for the import 'x'"},
        {"import 'i';", "cycle", "import 'i';"},
        {"import 'i'; import 'i';", "repeats", ""},
        {"import 'i'; message A {}", "two definitions of 'A'", "message A {}"},
        {MESSAGE("A a = 1;"), "nor imports the type 'A'", "message A {}"},
        {MESSAGE("A a = 1;") "import 'i';", "proto2 enum", "enum A { X = 1; }"},
        {KNOWN("Empty") "import 'i';", "nor imports", "import 'google/protobuf/empty.proto';"},
        {MESSAGE("E a = 1; E b = 1;"), "the number of 'M.b'"},
        {MESSAGE("E a_b = 1; E aB = 2;"), "JSON name"},
        {MESSAGE("E a = 0;"), "number must be"},
        {MESSAGE("E a = 19000;"), "number must be"},
        {MESSAGE("E a = 2; reserved 1 to 2;"), "used by 'M.a'"},
        {MESSAGE("E a = 2; reserved 'a';"), "reserved name"},
        {MESSAGE("reserved 1 to 5, 5;"), "overlap"},
        {MESSAGE("required E a = 1;"), "label"},
        {MESSAGE("oneof o { repeated E a = 1; }"), "label"},
        {MESSAGE("oneof o {}"), "oneof is empty"},
        {MESSAGE("map<float, E> a = 1;"), "the key must be"},
        {MESSAGE("E a = 1 [default = Z];"), "default value is not allowed"},
        {MESSAGE("E a = 1 [packed = true];"), "packed"},
        {MESSAGE("E a = 1 [(x) = 1];"), "'(x) = 1'"},
        {MESSAGE("option deprecated = true; option deprecated = true;"), "twice"},
        {MESSAGE("enum A { X = 1; }"), "must be 0"},
        {MESSAGE("enum A { X = 0; Y = 0; }"), "allow_alias"},
        {MESSAGE("") "service S { rpc R(E) returns (M); }", "must be messages"},
        {"message A { int32 a = 1; }", "proto2 needs"},
        {"message A { optional uint32 a = 1 [default = -1]; }", "does not fit"},
        {"message A {} extend A { optional A a = 1; }", "no range"},
    };
    for (size_t i = 0; i < COUNT_OF(examples); i++) {
        const void *schema = parse(examples[i][0], examples[i][2]);
        assert_contains(names.why, examples[i][1]);
        assert_null(schema);
    }
}

static void a_stored_file_keeps_what_cannot_be_resolved(void **state)
{
    const void *schema = parse_leniently(MESSAGE("x.Y a = 1 [(z) = { b: 1 }];"));
    assert_contains(string_of(protobuf_format.print(&names, schema, SCHEMA_CANONICAL)), " x.Y a = 1 [(z) = { b: 1 }];");
    schema = parse_leniently(MESSAGE(".my-shop.v1.N a = 1;") "package my-shop.v1;");
    assert_contains(string_of(protobuf_format.print(&names, schema, SCHEMA_CANONICAL)), " .my-shop.v1.N a = 1;");
}

static const char *compare(const void *reader, const void *writer)
{
    struct schema_differences differences = {0};
    protobuf_format.compare(&names, valid(reader), valid(writer), &differences);
    assert_null(names.why);
    return differences.count == 0 ? "compatible" : differences.messages[0];
}

static void confluents_options_need_no_import(void **state)
{
#define WITH_META MESSAGE("int32 a = 1 [(confluent.field_meta) = {params: [{key: 'connect.type', value: 'int8'}]}];")
    const char *imported = WITH_META "import 'confluent/meta.proto';";
    assert_string_equal(print(WITH_META, SCHEMA_CANONICAL), print(imported, SCHEMA_CANONICAL));
    assert_string_equal(print(WITH_META, SCHEMA_SERIALIZED), print(imported, SCHEMA_SERIALIZED));
    valid(parse(MESSAGE("option (.confluent.message_meta).doc = 'a';"), NULL));
    valid(parse(MESSAGE("E a = 1 [(confluent.field_meta) = 1];") "import 'i';",
                PROTO3 "package confluent; import 'google/protobuf/descriptor.proto';"
                       "extend google.protobuf.FieldOptions { int32 field_meta = 1088; }"));
    assert_null(parse(MESSAGE("E a = 1 [(confluent.other) = 1];"), NULL));
}

static void each_compatibility_rule_accepts_one_change_and_refuses_another(void **state)
{
    static const struct {
        const char *writer, *accepted, *refused, *why;
    } rules[] = {
        {MESSAGE("message A {}"), MESSAGE("message A {} message B {}"), MESSAGE(""), "/M.A: the reader does not have"},
        {MESSAGE("message A {}"), MESSAGE("map<bool, E> m = 1; message B {} message A {}"),
         MESSAGE("message B { message A {} }"), "/M.A: the reader does not have"},
        {MESSAGE(""), "message A {} message N {} message M {}", "message A {} message M {}", "/N: the reader does not"},
        {MESSAGE(""), "message M {} message N {}", MESSAGE("") "package p;", "/M: the reader does not have"},
        {MESSAGE("E a = 1; E b = 2;"), MESSAGE("E c = 1; E d = 3;"), MESSAGE("E a = 3;"),
         "/M/a: the field has another number"},
        {MESSAGE("E a = 1;"), MESSAGE("reserved 1; N a = 2;"), MESSAGE("reserved 3; N a = 2;"), "another number"},
        {MESSAGE("reserved 1 to 2; N a = 3;"), MESSAGE("E a = 2;"), MESSAGE("E a = 4;"), "another number"},
        {MESSAGE("string a = 1; repeated bytes b = 2; N c = 3; repeated int32 d = 4;"),
         MESSAGE("repeated string a = 1; bytes b = 2; repeated N c = 3;"), MESSAGE("int32 d = 4;"),
         "/M/d: the field has another label"},
        {MESSAGE("E a = 1;"), MESSAGE("optional E a = 1;"), MESSAGE("repeated E a = 1;"),
         "/M/a: the field has another label"},
        {"message M {}", "message M { optional M a = 1; }", "message M { required M a = 1; }",
         "/M/a: the writer does not"},
        {MESSAGE("N a = 1;"), MESSAGE(".N a = 1;"), MESSAGE("M a = 1;"), "/M/a: the reader"},
        {MESSAGE("map<int32, E> a = 1;"), MESSAGE("map<int64, bool> b = 1;"), MESSAGE("map<int32, N> a = 1;"),
         "/M/a/value"},
        {MESSAGE("oneof o { E a = 1; }"), MESSAGE("oneof p { E a = 1; E b = 2; }"), MESSAGE("oneof o { E b = 2; }"),
         "/M/a: the reader does not"},
        {MESSAGE("oneof o { E a = 1; E b = 2; }"), MESSAGE("reserved 1, 2;"), MESSAGE("oneof p { E b = 2; }"),
         "/M/a: the reader does not"},
        {MESSAGE("oneof o { E a = 1; E b = 2; }"), MESSAGE("E a = 1;"), MESSAGE("E a = 1; E b = 2;"),
         "/M/b: only the writer"},
        {MESSAGE("oneof o { E a = 1; E b = 2; }"), MESSAGE("oneof o { E b = 2; E a = 1; }"),
         MESSAGE("oneof o { E a = 1; } oneof p { E b = 2; }"), "/M/b: only the writer"},
        {MESSAGE("E a = 1; optional E b = 2;"), MESSAGE("oneof o { E a = 1; E c = 3; } E b = 2;"),
         MESSAGE("oneof o { E a = 1; E b = 2; }"), "/M/b: only the reader"},
    };
    for (size_t i = 0; i < COUNT_OF(rules); i++) {
        const void *writer = parse(rules[i].writer, NULL);
        assert_string_equal(compare(parse(rules[i].accepted, NULL), writer), "compatible");
        assert_contains(compare(parse(rules[i].refused, NULL), writer), rules[i].why);
    }
    const char *user = MESSAGE("A a = 1;") "import 'i';";
    const void *writer = parse(user, PROTO3 "message A { A next = 1; int32 n = 2; } message Unused {}");
    assert_string_equal(compare(parse(user, PROTO3 "message A { A next = 1; }"), writer), "compatible");
    assert_contains(compare(parse(user, PROTO3 "message A { A next = 1; bytes n = 2; }"), writer), "/A/n");
    assert_contains(compare(parse(user, PROTO3 "message A {}"), parse(MESSAGE("") "message A {}", NULL)),
                    "/A: the message has moved");
}

static void a_type_may_change_only_within_its_group(void **state)
{
    static const char *const types[] = {"1int32",   "1int64",    "1uint32", "1uint64", "1bool",    "1E",
                                        "2sint32",  "2sint64",   "3string", "3bytes",  "4fixed32", "4sfixed32",
                                        "5fixed64", "5sfixed64", "6float",  "7double", "8N"};
    const void *schemas[COUNT_OF(types)];
    for (size_t i = 0; i < COUNT_OF(types); i++)
        schemas[i] = parse(arena_printf(&arena, MESSAGE("%s a = 1;"), types[i] + 1), NULL);
    for (size_t i = 0; i < COUNT_OF(types); i++)
        for (size_t j = 0; j < COUNT_OF(types); j++)
            assert_contains(compare(schemas[i], schemas[j]), types[i][0] == types[j][0] ? "compatible" : "at /M/a: ");
}

static struct slice encode(const void *schema, const char *json)
{
    struct json_span value;
    struct json_fault fault;
    assert_true(json_scan(quoted(json), &value, &fault));
    return protobuf_format.encode(&names, schema, SLICE_NULL, value);
}

static void both_json_mappings_give_the_same_bytes_and_come_back(void **state)
{
    static const struct {
        const char *schema, *json[2], *hex;
    } examples[] = {
        {MESSAGE("uint64 a_b = 2; sint32 c = 1; E d = 3;"),
         {"{'c':-1,'a_b':18446744073709551615,'d':'Z'}", "{'c':-1,'aB':'18446744073709551615'}"},
         "080110ffffffffffffffffff01"},
        {MESSAGE("repeated E a = 1; optional bytes b = 2;"), {"{'a':['ONE',7],'b':''}"}, "0a0201071200"},
        {MESSAGE("map<bool, float> a = 1;"), {"{'a':{'false':'-Infinity'}}"}, "0a07080015000080ff"},
        {"message M { repeated bool a = 1; }", {"{'a':[true,false]}"}, "08010800"},
        {"edition = '2023'; message M { bool a = 1; bool b = 2 [features.field_presence = IMPLICIT]; }",
         {"{'a':false,'b':false}", "{'a':false}"},
         "0800"},
        {KNOWN("Timestamp"),
         {"{'a':'1970-01-01T00:00:01.000001000Z'}", "{'a':'1970-01-01T00:00:01.000001Z'}"},
         "0a05080110e807"},
        {MESSAGE("A A = 1; message A {}"), {"{'A':{}}"}, "0a00"},
        {KNOWN("Duration"), {"{'a':3.0}", "{'a':'3s'}"}, "0a020803"},
        {KNOWN("Int64Value"), {"{'a':0}", "{'a':'0'}"}, "0a00"},
        {KNOWN("Value"), {"{'a':{'k':[null]}}"}, "0a0f2a0d0a0b0a016b120632040a020800"},
        {KNOWN("FieldMask"), {"{'a':{'paths':['a_b','c']}}", "{'a':'aB,c'}"}, "0a080a03615f620a0163"},
        {KNOWN("Any"), {"{'a':{'type_url':'/N','value':''}}", "{'a':{'@type':'/N'}}"}, "0a040a022f4e"},
        {MESSAGE("confluent.type.Decimal a = 1;"),
         {"{'a':-1.20}", "{'a':{'value':'iA==','precision':3,'scale':2}}"},
         "0a070a018810031802"},
    };
    for (size_t i = 0; i < 2 * COUNT_OF(examples); i++) {
        const void *schema = parse_leniently(examples[i / 2].schema);
        const char *json = examples[i / 2].json[examples[i / 2].json[1] == NULL ? 0 : i % 2];
        struct slice bytes = encode(schema, json);
        struct page hex = {.text = (char[128]){0}, .capacity = 128};
        for (size_t at = 1; at < bytes.length; at++)
            page_add(&hex, "%02x", bytes.data[at]);
        assert_string_equal(hex.text, examples[i / 2].hex);
        struct json_writer out;
        json_writer_init(&out, arena.mem, 1 << 16);
        assert_null(
            (i % 2 == 0 ? protobuf_format.decode : protobuf_format.decode_standard)(schema, SLICE_NULL, bytes, &out));
        assert_string_equal(string_of(json_writer_text(&out)), string_of(quoted(json)));
        json_writer_fini(&out);
    }
}

static void a_value_that_does_not_fit_is_refused_with_its_path(void **state)
{
    static const char *const examples[][3] = {
        {MESSAGE("N a = 1;"), "{'a':{'b':1}}", "/a: the message has no field 'b'"},
        {MESSAGE("repeated int32 a = 1;"), "{'a':[1e2,'3',2147483648]}", "/a/2: the value does not fit"},
        {MESSAGE("uint64 a = 1;"), "{'a':-1}", "'uint64'"},
        {MESSAGE("int64 a = 1;"), "{'a':1.5}", "'int64'"},
        {MESSAGE("float a = 1;"), "{'a':1e39}", "'float'"},
        {MESSAGE("E a = 1;"), "{'a':'TWO'}", "'.E'"},
        {MESSAGE("bytes a = 1;"), "{'a':'?'}", "base64"},
        {MESSAGE("E a_b = 1;"), "{'a_b':1,'aB':1}", "second value"},
        {MESSAGE("oneof o { E a = 1; E b = 2; }"), "{'a':1,'b':1}", "second value"},
        {KNOWN("Timestamp"), "{'a':1700000000000}", "Timestamp"},
        {KNOWN("Any"), "{'a':{'@type':'/X'}}", "'/X'"},
        {"message M { required bool a = 1; }", "{'a':null}", "required field 'a'"},
        {PROTO3, "{}", "no message"},
    };
    for (size_t i = 0; i < COUNT_OF(examples); i++) {
        assert_true(slice_is_null(encode(parse_leniently(examples[i][0]), examples[i][1])));
        assert_contains(names.why, examples[i][2]);
    }
}

static const char *nested(const char *opening, const char *closing)
{
    struct page page = {.text = arena_alloc(&arena, 8192), .capacity = 8192};
    for (int i = 0; i < 2 * 101; i++)
        page_add(&page, "%s", i < 101 ? opening : closing);
    return page.text;
}

static void deep_and_expensive_input_is_refused(void **state)
{
    assert_null(parse(nested("message A {", "}"), NULL));
    assert_contains(names.why, "100 levels");
    assert_null(parse(arena_printf(&arena, "import 'i'; option (o) = { %s };", nested("a {", "}")),
                      PROTO3 "import 'google/protobuf/descriptor.proto'; message A { A a = 1; }"
                             "extend google.protobuf.FileOptions { A o = 1000; }"));
    assert_contains(names.why, "an option");
    encode(parse(MESSAGE("repeated M a = 1;"), NULL), nested("{'a':[", "]}"));
    assert_contains(names.why, "100 levels");
    struct page page = {.text = arena_alloc(&arena, 1 << 17), .capacity = 1 << 17};
    for (int i = 2; i < 10000; i++)
        page_add(&page, ",%d", i);
    assert_null(parse(arena_printf(&arena, MESSAGE("reserved 1%s;"), page.text), NULL));
    assert_contains(names.why, "too complex");
}

static void exponentially_many_paths_are_compared_once(void **state)
{
    struct page page = {.text = arena_alloc(&arena, 1 << 14), .capacity = 1 << 14};
    page_add(&page, PROTO3);
    for (int i = 0; i < 200; i++)
        page_add(&page, "message A%d { A%d a = 1; A%d b = 2; }", i, (i + 1) % 200, (i + 1) % 200);
    const void *schema = parse(MESSAGE("A0 a = 1;") "import 'i';", page.text);
    assert_string_equal(compare(schema, schema), "compatible");
    assert_true(names.steps < 100000);
}

static void a_lack_of_memory_never_changes_the_text(void **state)
{
    bool is_printed = false;
    for (size_t limit = 0; !is_printed; limit += 496) {
        struct arena small;
        arena_init(&small, arena.mem, limit);
        names = (struct schema_names){.arena = &small};
        const void *schema = protobuf_format.parse(&names, &(struct schema_source){.text = SLICE_LITERAL(canonical)});
        struct slice text = schema == NULL ? SLICE_NULL : protobuf_format.print(&names, schema, SCHEMA_CANONICAL);
        is_printed = names.why == NULL;
        assert_string_equal(is_printed ? string_of(text) : names.why,
                            is_printed ? canonical : "it needs too much memory");
        arena_fini(&small);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(all_spellings_have_one_canonical_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(normalizing_ignores_the_order_of_imports_and_fields, set_up, tear_down),
        cmocka_unit_test_setup_teardown(every_built_in_file_can_be_imported, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_features_of_a_language_need_no_reference, set_up, tear_down),
        cmocka_unit_test_setup_teardown(edition_2024_keeps_visibility_and_option_imports, set_up, tear_down),
        cmocka_unit_test_setup_teardown(message_indexes_keep_their_meaning_in_the_canonical_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(invalid_files_are_refused_with_the_reason, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stored_file_keeps_what_cannot_be_resolved, set_up, tear_down),
        cmocka_unit_test_setup_teardown(confluents_options_need_no_import, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_compatibility_rule_accepts_one_change_and_refuses_another, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_type_may_change_only_within_its_group, set_up, tear_down),
        cmocka_unit_test_setup_teardown(both_json_mappings_give_the_same_bytes_and_come_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_value_that_does_not_fit_is_refused_with_its_path, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deep_and_expensive_input_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(exponentially_many_paths_are_compared_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lack_of_memory_never_changes_the_text, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
