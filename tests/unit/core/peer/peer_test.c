/* Goal: whatever the other end does, each request is told once what has become of it, and never inside the call that
 * sent it. Method: two simulated nodes; the far one answers as a test wants, byte by byte where it wants that. */
#include "core/peer/peer.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

enum { PORT = 9092, CALLS = 8, SECOND_NS = 1000000000, MANY_BYTES = 3 << 20 };

/* ---- the far end ------------------------------------------------------------------------------------------------- */

struct far_end {
    struct io *io;
    struct io_listener listener;
    struct io_receiver receiver;
    struct io_send send;
    struct io_piece piece;
    io_socket socket;
    bool is_receiving, is_sending;
    int connections, requests;
    int16_t last_hello; /* version of the last ApiVersions that was answered */
    /* How it behaves: */
    int16_t highest_hello;  /* of ApiVersions */
    int hellos_closed;      /* that end the connection instead */
    int32_t wrong_by;       /* in correlation ids */
    uint32_t claimed_bytes; /* instead of an answer's length */
    size_t records_bytes;   /* of a fetch answer */
    int cut_after;          /* so many answers */
    int16_t extra_api_key;  /* that it lists */
    bool is_silent, is_ringmain;

    size_t in_length, out_length, out_sent;
    uint8_t in[MANY_BYTES + 8192], out[MANY_BYTES + 4096];
};

static struct sim *sim;
static struct sim_node *near_node, *far_node;
static struct far_end far;

static void far_close(void)
{
    if (far.is_receiving || far.is_sending)
        return;
    io_close_socket(far.io, far.socket);
    far.socket = IO_NONE;
}

static void far_stopped(struct io_receiver *receiver)
{
    far.is_receiving = false;
    far_close();
}

static void far_send(void)
{
    far.is_sending = far.out_sent < far.out_length;
    if (!far.is_sending) {
        far.out_sent = far.out_length = 0;
        return;
    }
    far.piece = (struct io_piece){.data = far.out + far.out_sent, .length = far.out_length - far.out_sent};
    far.send.pieces = &far.piece;
    far.send.count = 1;
    io_send(far.io, &far.send, far.socket);
}

static void far_sent(struct io_send *send)
{
    far.out_sent += far.piece.length;
    far.is_sending = false;
    if (!far.is_receiving)
        far_close();
    else if (send->err == ERR_OK)
        far_send();
}

static void far_put(const struct wire_schema *schema, const struct wire_request_header *header, int16_t version,
                    const void *response)
{
    struct wire_writer writer;
    wire_writer_init(&writer, test_mem());
    wire_put_i32(&writer, 0);
    wire_put_response_header(&writer, header->api_key, version, header->correlation_id + far.wrong_by);
    assert_int_equal(wire_encode(schema, version, response, &writer), ERR_OK);
    put_u32(writer.data, far.claimed_bytes != 0 ? far.claimed_bytes : (uint32_t)(writer.length - 4));
    assert_true(far.out_length + writer.length <= sizeof far.out);
    memcpy(far.out + far.out_length, writer.data, writer.length);
    far.out_length += writer.length;
    wire_writer_fini(&writer);
}

static void far_say_versions(const struct wire_request_header *header)
{
    struct api_versions_response_api_version ranges[] = {{.api_key = API_PRODUCE, .min_version = 3, .max_version = 9},
                                                         {.api_key = API_FETCH, .min_version = 4, .max_version = 11},
                                                         {.api_key = API_HEARTBEAT, .max_version = 2},
                                                         {.api_key = far.extra_api_key, .max_version = 7},
                                                         {.api_key = API_VERSIONS, .max_version = far.highest_hello}};
    struct api_versions_response response;
    bool is_known = header->version <= far.highest_hello;
    WIRE_DEFAULTS(api_versions_response_schema, &response);
    response.error_code = is_known ? KAFKA_ERROR_NONE : KAFKA_ERROR_UNSUPPORTED_VERSION;
    response.ringmain_node = far.is_ringmain;
    response.api_keys.items = ranges;
    response.api_keys.count = COUNT_OF(ranges);
    far_put(&api_versions_response_schema, header, is_known ? header->version : 0, &response);
}

/* The throttle time tells which request is answered. */
static void far_answer(const struct wire_request_header *header)
{
    static uint8_t records[MANY_BYTES];
    if (header->api_key == API_HEARTBEAT) {
        struct heartbeat_response response = {.throttle_time_ms = ++far.requests};
        far_put(&heartbeat_response_schema, header, header->version, &response);
    } else if (header->api_key == API_FETCH) {
        struct fetch_response_partition_data data;
        struct fetch_response_fetchable_topic_response topic;
        struct fetch_response response;
        wire_set_defaults(&fetch_response_partition_data_struct, &data);
        wire_set_defaults(&fetch_response_fetchable_topic_response_struct, &topic);
        WIRE_DEFAULTS(fetch_response_schema, &response);
        for (size_t i = 0; i < far.records_bytes; i++)
            records[i] = (uint8_t)(i * 2654435761u >> 13);
        data.records.data = slice_of(records, far.records_bytes);
        topic.partitions.items = &data;
        topic.partitions.count = 1;
        response.throttle_time_ms = ++far.requests;
        response.responses.items = &topic;
        response.responses.count = 1;
        far_put(&fetch_response_schema, header, header->version, &response);
    }
}

static void far_take(struct slice frame)
{
    struct wire_request_header header;
    size_t consumed;
    assert_int_equal(wire_decode_header(frame, &header, &consumed), ERR_OK);
    if (header.api_key == API_VERSIONS && far.hellos_closed > 0) {
        far.hellos_closed--;
        io_shutdown(far.io, far.socket);
    } else if (header.api_key == API_VERSIONS) {
        far.last_hello = header.version;
        far_say_versions(&header);
    } else if (far.cut_after > 0 && far.requests == far.cut_after) {
        io_shutdown(far.io, far.socket);
    } else if (!far.is_silent) {
        far_answer(&header);
    }
}

static void far_received(struct io_receiver *receiver, const uint8_t *data, size_t length, enum err err)
{
    if (length == 0) {
        io_receive_stop(far.io, receiver);
        return;
    }
    assert_true(far.in_length + length <= sizeof far.in);
    memcpy(far.in + far.in_length, data, length);
    far.in_length += length;
    size_t at = 0;
    while (far.in_length - at >= 4 && far.in_length - at - 4 >= get_u32(far.in + at)) {
        far_take(slice_of(far.in + at + 4, get_u32(far.in + at)));
        at += 4 + get_u32(far.in + at);
    }
    memmove(far.in, far.in + at, far.in_length - at);
    far.in_length -= at;
    if (!far.is_sending)
        far_send();
}

static void far_accepted(struct io_listener *listener, io_socket socket, const struct io_address *address)
{
    assert_int_equal(far.socket, IO_NONE);
    far.socket = socket;
    far.connections++;
    far.in_length = far.out_length = far.out_sent = 0;
    far.is_receiving = true;
    far.receiver = (struct io_receiver){.on_bytes = far_received, .stopped = far_stopped};
    far.send = (struct io_send){.done = far_sent};
    io_receive_start(far.io, &far.receiver, socket);
}

/* ---- this end ---------------------------------------------------------------------------------------------------- */

struct asked {
    struct peer_call call;
    struct arena arena;
    int told;
    int32_t answer; /* the throttle time */
    size_t bytes;
};

static struct peer peer;
static struct asked asked[CALLS];
static int ups, downs, told_in_all;
static enum err why;
static bool in_call;

static void came_up(struct peer *one)
{
    assert_false(in_call);
    ups++;
}

static void went_down(struct peer *one, enum err err)
{
    assert_false(in_call);
    assert_int_equal(one->state, PEER_OFF);
    downs++;
    why = err;
}

static void open_room(uint64_t seed, const struct sim_network *network)
{
    struct sim_options options = {.seed = seed};
    struct io_address address;
    if (network != NULL)
        options.network = *network;
    sim = sim_open(&options);
    near_node = sim_node_open(sim, &(struct sim_node_options){0});
    far_node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(near_node, 0);
    sim_node_start(far_node, 0);
    memset(&far, 0, offsetof(struct far_end, in));
    far.io = sim_node_io(far_node, 0);
    far.socket = IO_NONE;
    far.highest_hello = 5;
    far.extra_api_key = 30000;
    far.listener = (struct io_listener){.accepted = far_accepted};
    far.listener.stopped = (void (*)(struct io_listener *))abort;
    sim_node_address(far_node, PORT, &address);
    assert_int_equal(io_listen(far.io, &far.listener, &address, &(struct io_listen_options){.backlog = 8}), ERR_OK);
    peer_init(&peer, sim_node_io(near_node, 0));
    peer.address = address;
    peer.client_id = SLICE_LITERAL("test");
    peer.up = came_up;
    peer.down = went_down;
    peer.connect_timeout_ms = 1000;
    ups = downs = told_in_all = 0;
    why = ERR_OK;
}

/* Nothing may be left of a connection that is off. */
static void close_room(void)
{
    assert_int_equal(peer.state, PEER_OFF);
    peer_fini(&peer);
    for (int i = 0; i < CALLS; i++)
        if (asked[i].arena.mem != NULL)
            arena_fini(&asked[i].arena);
    memset(asked, 0, sizeof asked);
    sim_node_crash(far_node, SIM_KILL);
    io_stop(sim_node_io(near_node, 0));
    sim_node_wake(near_node);
    sim_run_for(sim, SECOND_NS);
    struct sim_leaks leaks = sim_node_off(near_node);
    assert_int_equal(leaks.memory_bytes, 0);
    assert_int_equal(leaks.sockets, 0);
    sim_close(sim);
}

static void wait_a(int64_t duration_ns)
{
    sim_node_wake(near_node);
    sim_run_for(sim, duration_ns);
    sim_node_wake(near_node); /* it reads its clock once a turn */
    sim_run_for(sim, 10000);
}

static void connect_peer(void)
{
    in_call = true;
    assert_int_equal(peer_open(&peer), ERR_OK);
    in_call = false;
    wait_a(SECOND_NS / 2);
}

static void close_peer(void)
{
    in_call = true;
    peer_close(&peer);
    in_call = false;
    wait_a(SECOND_NS / 2);
    assert_int_equal(peer.state, PEER_OFF);
}

static void told(struct peer_call *call)
{
    struct asked *one = CONTAINER_OF(call, struct asked, call);
    union {
        struct heartbeat_response heartbeat;
        struct fetch_response fetch;
    } response;
    assert_false(in_call);
    assert_int_equal(downs, 0); /* that comes last */
    one->told++;
    told_in_all++;
    if (call->err != ERR_OK || call->api_key == API_PRODUCE || peer_decode(call, &response) != ERR_OK)
        return;
    one->answer = call->api_key == API_FETCH ? response.fetch.throttle_time_ms : response.heartbeat.throttle_time_ms;
    if (call->api_key != API_FETCH)
        return;
    struct slice records = response.fetch.responses.items[0].partitions.items[0].records.data;
    for (one->bytes = 0; one->bytes < records.length; one->bytes++)
        assert_int_equal(records.data[one->bytes], (uint8_t)(one->bytes * 2654435761u >> 13));
}

static enum err ask(int index, int16_t api_key, int32_t timeout_ms)
{
    struct asked *one = &asked[index];
    union {
        struct heartbeat_request heartbeat;
        struct fetch_request fetch;
        struct produce_request produce;
    } request;
    wire_set_defaults(wire_api_find(api_key)->request->root, &request);
    if (one->arena.mem == NULL)
        arena_init(&one->arena, io_mem(sim_node_io(near_node, 0)), 16 << 20);
    one->call = (struct peer_call){.done = told, .arena = &one->arena, .timeout_ms = timeout_ms};
    one->told = 0;
    in_call = true;
    int version = peer_version(&peer, api_key);
    enum err err = peer_send(&peer, &one->call, api_key, (int16_t)version, &request);
    in_call = false;
    return err;
}

/* ---- versions ---------------------------------------------------------------------------------------------------- */

static void both_sides_speak_the_highest_version_that_both_know(void **state)
{
    open_room(1, NULL);
    assert_int_equal(peer_version(&peer, API_FETCH), -1);
    assert_int_equal(ask(0, API_HEARTBEAT, 0), ERR_CLOSED);
    connect_peer();
    assert_int_equal(ups, 1);
    assert_int_equal(peer_version(&peer, API_FETCH), 11);
    assert_int_equal(peer_version(&peer, API_HEARTBEAT), 2);
    assert_int_equal(peer_version(&peer, API_METADATA), -1);
    close_peer();
    assert_int_equal(downs, 1);
    assert_int_equal(why, ERR_CANCELED);
    close_room();
}

static void a_node_with_an_old_apiversions_is_asked_in_its_own(void **state)
{
    open_room(2, NULL);
    far.highest_hello = 0;
    connect_peer();
    assert_int_equal(ups, 1);
    assert_int_equal(far.connections, 1);
    assert_int_equal(far.last_hello, 0);
    assert_int_equal(peer_version(&peer, API_FETCH), 11);
    close_peer();
    close_room();
}

static void a_node_that_hangs_up_at_a_new_apiversions_is_asked_in_the_oldest(void **state)
{
    open_room(3, NULL);
    far.hellos_closed = 1;
    connect_peer();
    assert_int_equal(ups, 1);
    assert_int_equal(far.connections, 2);
    assert_int_equal(far.last_hello, 0);
    close_peer();
    close_room();
}

static void apache_kafka_is_not_taken_for_a_verified_ringmain_node(void **state)
{
    static const struct {
        int16_t highest_hello, extra_api_key;
        bool has_tag, is_verified;
    } nodes[] = {
        {4, 92, false, false}, /* Kafka 4.3 */
        {5, 93, false, false}, /* a broker of Kafka 4.4 */
        {5, 94, false, false}, /* a controller of Kafka 4.4 */
        {5, 92, false, true},  /* release 0.3 */
        {5, 94, true, true},
    };
    for (size_t i = 0; i < COUNT_OF(nodes); i++) {
        open_room(1, NULL);
        far.highest_hello = nodes[i].highest_hello;
        far.extra_api_key = nodes[i].extra_api_key;
        far.is_ringmain = nodes[i].has_tag;
        peer.node_id = 1;
        peer.cluster_id = "cluster";
        connect_peer();
        assert_int_equal(peer.state, PEER_UP);
        assert_int_equal(peer.is_verified, nodes[i].is_verified);
        close_peer();
        close_room();
    }
}

static void a_node_without_apiversions_is_given_up(void **state)
{
    open_room(4, NULL);
    far.hellos_closed = 100;
    connect_peer();
    assert_int_equal(ups, 0);
    assert_int_equal(downs, 1);
    assert_int_equal(why, ERR_CLOSED);
    assert_int_equal(far.connections, 2);
    close_room();
}

/* ---- connections that do not come about -------------------------------------------------------------------------- */

static void a_refused_connection_is_said_and_can_be_tried_again(void **state)
{
    open_room(5, NULL);
    peer.address.port++;
    for (int i = 1; i <= 3; i++) {
        connect_peer();
        assert_int_equal(downs, i);
        assert_int_equal(why, ERR_REFUSED);
    }
    peer.address.port--;
    connect_peer();
    assert_int_equal(ups, 1);
    close_peer();
    close_room();
}

static void a_host_that_does_not_answer_is_given_up_in_time(void **state)
{
    open_room(6, NULL);
    sim_block(sim, near_node, far_node, true);
    connect_peer();
    assert_int_equal(peer.state, PEER_CONNECTING);
    wait_a(SECOND_NS);
    assert_int_equal(downs, 1);
    assert_int_equal(why, ERR_TIMEOUT);
    connect_peer();
    close_peer(); /* while it is connecting */
    assert_int_equal(why, ERR_CANCELED);
    close_room();
}

/* ---- answers ----------------------------------------------------------------------------------------------------- */

static void several_requests_on_their_way_get_their_answers_in_order(void **state)
{
    open_room(7, NULL);
    connect_peer();
    for (int i = 0; i < CALLS; i++)
        assert_int_equal(ask(i, i % 3 == 1 ? API_FETCH : API_HEARTBEAT, 0), ERR_OK);
    wait_a(SECOND_NS);
    for (int i = 0; i < CALLS; i++) {
        assert_int_equal(asked[i].told, 1);
        assert_int_equal(asked[i].call.err, ERR_OK);
        assert_int_equal(asked[i].answer, i + 1);
    }
    close_peer();
    close_room();
}

static void answers_in_pieces_of_any_size_are_whole(void **state)
{
    const struct sim_network network = {
        .delay_min_ns = 1000, .delay_max_ns = 20000, .dribble_ppm = 400000, .window_bytes = 64 << 10};
    const size_t sizes[] = {0, 1, 4000, 4030, 4051, 4052, 4096, 9000, 100000};
    for (uint64_t seed = 1; seed <= 30; seed++) {
        open_room(seed, &network);
        connect_peer();
        far.records_bytes = sizes[seed % COUNT_OF(sizes)];
        for (int i = 0; i < CALLS; i++)
            assert_int_equal(ask(i, i % 2 == 0 ? API_FETCH : API_HEARTBEAT, 0), ERR_OK);
        wait_a(5 * (int64_t)SECOND_NS);
        for (int i = 0; i < CALLS; i++) {
            assert_int_equal(asked[i].answer, i + 1);
            assert_int_equal(asked[i].bytes, i % 2 == 0 ? far.records_bytes : 0);
        }
        close_peer();
        close_room();
    }
}

static void a_large_answer_stays_where_it_was_received(void **state)
{
    open_room(8, NULL);
    connect_peer();
    far.records_bytes = MANY_BYTES;
    assert_int_equal(ask(0, API_FETCH, 0), ERR_OK);
    wait_a(5 * (int64_t)SECOND_NS);
    assert_int_equal(asked[0].bytes, MANY_BYTES);
    assert_in_range(asked[0].arena.total, MANY_BYTES, 2 * MANY_BYTES - 1); /* there is one copy */
    close_peer();
    close_room();
}

static void a_produce_without_acks_is_told_when_it_is_sent(void **state)
{
    open_room(9, NULL);
    connect_peer();
    assert_int_equal(ask(0, API_HEARTBEAT, 0), ERR_OK);
    struct produce_request request;
    WIRE_DEFAULTS(produce_request_schema, &request);
    asked[1].call = (struct peer_call){.done = told, .arena = &asked[0].arena};
    assert_int_equal(peer_send(&peer, &asked[1].call, API_PRODUCE, 9, &request), ERR_OK);
    assert_int_equal(ask(2, API_HEARTBEAT, 0), ERR_OK);
    wait_a(SECOND_NS);
    assert_int_equal(asked[1].told, 1);
    assert_int_equal(asked[1].call.err, ERR_OK);
    assert_int_equal(asked[2].answer, 2);
    close_peer();
    close_room();
}

static enum err send_large_produce(size_t transactional_id_bytes)
{
    static const uint8_t records[MANY_BYTES];
    struct produce_request_partition_produce_data partition = {.records.data = slice_of(records, sizeof records)};
    struct produce_request_topic_produce_data topic = {.name = SLICE_LITERAL("t"), .partition_data = {&partition, 1}};
    struct produce_request request = {.transactional_id = slice_of(records, transactional_id_bytes),
                                      .topic_data = {&topic, 1}};
    asked[0].call = (struct peer_call){.done = told, .arena = &asked[0].arena};
    return peer_send(&peer, &asked[0].call, API_PRODUCE, 9, &request);
}

/* Dead letters leave from the control shard, whose coordinators refuse new groups while it uses much memory. */
static void a_large_request_keeps_no_memory_once_it_is_sent_refused_or_canceled(void **state)
{
    open_room(9, NULL);
    connect_peer();
    struct mem *mem = io_mem(sim_node_io(near_node, 0));
    size_t most_bytes = mem->used + MANY_BYTES / 2, limit = mem->limit;
    mem->limit = mem->used + (size_t)2 * MANY_BYTES; /* the buffer can be allocated, but cannot grow */
    assert_int_equal(send_large_produce(0), ERR_OK);
    wait_a(SECOND_NS);
    assert_int_equal(asked[0].told, 1);
    assert_true(mem->used < most_bytes);

    assert_int_equal(send_large_produce(2000), ERR_NO_MEMORY); /* it is larger than the peer has estimated */
    mem->limit = limit;
    assert_true(mem->used < most_bytes);

    assert_int_equal(send_large_produce(0), ERR_OK);
    close_peer();
    assert_true(mem->used < most_bytes);
    close_room();
}

/* ---- connections that end ---------------------------------------------------------------------------------------- */

static void expect_all_told(int count, enum err err)
{
    assert_int_equal(told_in_all, count);
    for (int i = 0; i < count; i++) {
        assert_int_equal(asked[i].told, 1);
        if (asked[i].call.err != ERR_OK)
            assert_int_equal(asked[i].call.err, err);
    }
    assert_int_equal(asked[count - 1].call.err, err);
    assert_int_equal(downs, 1);
    assert_int_equal(why, err);
    close_room();
}

static void a_connection_lost_in_the_middle_fails_what_has_no_answer_yet(void **state)
{
    open_room(10, NULL);
    connect_peer();
    far.cut_after = 3;
    for (int i = 0; i < 5; i++)
        assert_int_equal(ask(i, API_HEARTBEAT, 0), ERR_OK);
    wait_a(SECOND_NS);
    expect_all_told(5, ERR_CLOSED);
}

static void an_answer_longer_than_allowed_ends_the_connection(void **state)
{
    open_room(11, NULL);
    peer.response_max_bytes = 100000;
    connect_peer();
    far.records_bytes = 100000;
    assert_int_equal(ask(0, API_FETCH, 0), ERR_OK);
    wait_a(SECOND_NS);
    expect_all_told(1, ERR_LIMIT);
}

static void lengths_that_are_none_end_the_connection(void **state)
{
    static const uint32_t lengths[] = {1, 3, 0x80000000, UINT32_MAX};
    for (size_t i = 0; i < COUNT_OF(lengths); i++) {
        open_room(12 + i, NULL);
        connect_peer();
        far.claimed_bytes = lengths[i];
        assert_int_equal(ask(0, API_HEARTBEAT, 0), ERR_OK);
        wait_a(SECOND_NS);
        expect_all_told(1, ERR_CORRUPT);
    }
}

static void an_answer_to_another_question_ends_the_connection(void **state)
{
    open_room(20, NULL);
    connect_peer();
    far.wrong_by = 1;
    assert_int_equal(ask(0, API_HEARTBEAT, 0), ERR_OK);
    assert_int_equal(ask(1, API_HEARTBEAT, 0), ERR_OK);
    wait_a(SECOND_NS);
    expect_all_told(2, ERR_CORRUPT);
}

static void an_answer_to_no_question_ends_the_connection(void **state)
{
    struct heartbeat_response response = {0};
    open_room(21, NULL);
    connect_peer();
    far_put(&heartbeat_response_schema, &(struct wire_request_header){.api_key = API_HEARTBEAT}, 0, &response);
    far_send();
    sim_node_wake(far_node);
    wait_a(SECOND_NS);
    assert_int_equal(why, ERR_CORRUPT);
    close_room();
}

static void silence_ends_the_connection_when_the_oldest_request_has_waited_enough(void **state)
{
    open_room(22, NULL);
    connect_peer();
    far.is_silent = true;
    assert_int_equal(ask(0, API_HEARTBEAT, 3000), ERR_OK);
    wait_a(SECOND_NS);
    assert_int_equal(ask(1, API_HEARTBEAT, 60000), ERR_OK);
    wait_a(3 * (int64_t)SECOND_NS / 2);
    assert_int_equal(told_in_all, 0);
    wait_a(SECOND_NS);
    expect_all_told(2, ERR_TIMEOUT);
}

static void an_idle_connection_stays(void **state)
{
    open_room(23, NULL);
    connect_peer();
    assert_int_equal(ask(0, API_HEARTBEAT, 100), ERR_OK);
    wait_a(3600 * (int64_t)SECOND_NS);
    assert_int_equal(ask(0, API_HEARTBEAT, 100), ERR_OK);
    wait_a(SECOND_NS);
    assert_int_equal(asked[0].answer, 2);
    assert_int_equal(downs, 0);
    close_peer();
    close_room();
}

static void closing_tells_all_that_are_on_their_way(void **state)
{
    open_room(24, NULL);
    connect_peer();
    far.is_silent = true;
    for (int i = 0; i < CALLS - 1; i++)
        assert_int_equal(ask(i, API_HEARTBEAT, 0), ERR_OK);
    in_call = true;
    peer_close(&peer);
    peer_close(&peer);
    in_call = false;
    assert_int_equal(ask(CALLS - 1, API_HEARTBEAT, 0), ERR_CLOSED);
    wait_a(SECOND_NS);
    expect_all_told(CALLS - 1, ERR_CANCELED);
}

/* ---- everything at once ------------------------------------------------------------------------------------------ */

static void over_a_breaking_network_every_request_is_told_once(void **state)
{
    const struct sim_network network = {.delay_min_ns = 1000,
                                        .delay_max_ns = 2000000,
                                        .break_ppm = 30000,
                                        .dribble_ppm = 100000,
                                        .window_bytes = 32 << 10};
    int lost = 0, answered = 0;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        open_room(seed, &network);
        far.records_bytes = 20000;
        connect_peer();
        int sent = 0;
        while (sent < CALLS && ask(sent, sent % 2 == 0 ? API_FETCH : API_HEARTBEAT, 0) == ERR_OK)
            sent++;
        wait_a(2 * (int64_t)SECOND_NS);
        assert_int_equal(told_in_all, sent);
        for (int i = 0; i < sent; i++) {
            assert_int_equal(asked[i].told, 1);
            lost += asked[i].call.err != ERR_OK;
            answered += asked[i].call.err == ERR_OK;
        }
        if (peer.state != PEER_OFF)
            close_peer();
        close_room();
    }
    assert_true(lost > 20 && answered > 20);
}

static void refused_memory_fails_requests_and_leaves_nothing_behind(void **state)
{
    bool all_went_well = false;
    for (uint64_t n = 1; !all_went_well; n++) {
        assert_true(n < 100);
        open_room(30, NULL);
        far.records_bytes = 20000;
        sim_node_fail_allocation(near_node, n, false);
        int sent = 0;
        if (peer_open(&peer) == ERR_OK)
            wait_a(SECOND_NS / 2);
        while (sent < CALLS && ask(sent, API_FETCH, 1000) == ERR_OK)
            sent++;
        wait_a(SECOND_NS);
        all_went_well = sent == CALLS && downs == 0;
        assert_int_equal(told_in_all, sent);
        if (peer.state != PEER_OFF)
            close_peer();
        close_room();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_sides_speak_the_highest_version_that_both_know),
        cmocka_unit_test(a_node_with_an_old_apiversions_is_asked_in_its_own),
        cmocka_unit_test(a_node_that_hangs_up_at_a_new_apiversions_is_asked_in_the_oldest),
        cmocka_unit_test(apache_kafka_is_not_taken_for_a_verified_ringmain_node),
        cmocka_unit_test(a_node_without_apiversions_is_given_up),
        cmocka_unit_test(a_refused_connection_is_said_and_can_be_tried_again),
        cmocka_unit_test(a_host_that_does_not_answer_is_given_up_in_time),
        cmocka_unit_test(several_requests_on_their_way_get_their_answers_in_order),
        cmocka_unit_test(answers_in_pieces_of_any_size_are_whole),
        cmocka_unit_test(a_large_answer_stays_where_it_was_received),
        cmocka_unit_test(a_produce_without_acks_is_told_when_it_is_sent),
        cmocka_unit_test(a_large_request_keeps_no_memory_once_it_is_sent_refused_or_canceled),
        cmocka_unit_test(a_connection_lost_in_the_middle_fails_what_has_no_answer_yet),
        cmocka_unit_test(an_answer_longer_than_allowed_ends_the_connection),
        cmocka_unit_test(lengths_that_are_none_end_the_connection),
        cmocka_unit_test(an_answer_to_another_question_ends_the_connection),
        cmocka_unit_test(an_answer_to_no_question_ends_the_connection),
        cmocka_unit_test(silence_ends_the_connection_when_the_oldest_request_has_waited_enough),
        cmocka_unit_test(an_idle_connection_stays),
        cmocka_unit_test(closing_tells_all_that_are_on_their_way),
        cmocka_unit_test(over_a_breaking_network_every_request_is_told_once),
        cmocka_unit_test(refused_memory_fails_requests_and_leaves_nothing_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
