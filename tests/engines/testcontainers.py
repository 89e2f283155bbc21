"""Testcontainers' Kafka modules under real Docker, with the code of docs/container-image.md.

Each program starts a container with the manual's code in place of CONTAINER. It produces a record, and prints what a group consumes."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from tests.engines import docker
from tests.engines.manual import PAGE
from tests.engines.programs import output
from tests.engines.scenario import scenario
from tests.harness.cache import cached
from tests.harness.checks import difference
from tests.harness.manual import printed
from tests.harness.programs import maven_dependencies, python_with
from tests.harness.requirements import Need
from tests.packaging.support import require

Command = Sequence[str | Path]

# The reaper and the checks of the daemon are images of a registry. If the test itself is in a container, the modules guess another host.
SETTINGS = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true", "TESTCONTAINERS_HOST_OVERRIDE": "localhost",
            "TC_HOST": "localhost", "TESTCONTAINERS_CONNECTION_MODE": "docker_host"}

JAVA = """
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.testcontainers.kafka.*;
import org.testcontainers.utility.DockerImageName;

public class RoundTrip {
    public static void main(String[] arguments) throws Exception {
        try (var container = CONTAINER) {
            container.start();
            String address = container.getBootstrapServers();
            try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", address), new StringSerializer(),
                                                    new StringSerializer())) {
                producer.send(new ProducerRecord<>("greetings", "hello")).get();
            }
            Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", "readers", "auto.offset.reset", "earliest");
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("greetings"));
                consumer.poll(Duration.ofMinutes(2)).forEach(record -> System.out.println(record.value()));
            }
        }
    }
}
"""
PYTHON = """
from kafka import KafkaConsumer, KafkaProducer
from testcontainers.kafka import KafkaContainer

with CONTAINER as container:
    address = container.get_bootstrap_server()
    producer = KafkaProducer(bootstrap_servers=address)
    producer.send("greetings", b"hello").get(120)
    producer.close()
    consumer = KafkaConsumer("greetings", bootstrap_servers=address, group_id="readers", auto_offset_reset="earliest")
    print(next(consumer).value.decode())
    consumer.close()
"""
NODE = """
import { KafkaContainer } from "@testcontainers/kafka";
import kafkajs from "kafkajs";

const container = CONTAINER;
const kafka = new kafkajs.Kafka({ brokers: [`${container.getHost()}:${container.getMappedPort(9093)}`], logLevel: kafkajs.logLevel.NOTHING });
const producer = kafka.producer(), consumer = kafka.consumer({ groupId: "readers" });
await producer.connect();
await producer.send({ topic: "greetings", messages: [{ value: "hello" }] });
await producer.disconnect();
await consumer.connect();
await consumer.subscribe({ topic: "greetings", fromBeginning: true });
console.log(await new Promise(resolve => consumer.run({ eachMessage: async ({ message }) => resolve(message.value.toString()) })));
await consumer.disconnect();
await container.stop();
"""
GO = """package main

import (
	"context"
	"fmt"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	ctx := context.Background()
	container, err := CONTAINER
	check(err)
	brokers, err := container.Brokers(ctx)
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup("readers"),
		kgo.ConsumeTopics("greetings"))
	check(err)
	check(client.ProduceSync(ctx, &kgo.Record{Topic: "greetings", Value: []byte("hello")}).FirstErr())
	fetches := client.PollFetches(ctx)
	check(fetches.Err())
	fetches.EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	client.Close()
	check(container.Terminate(ctx))
}
"""
GO_MODULE = """module roundtrip

go 1.27

require (
	github.com/testcontainers/testcontainers-go/modules/kafka v0.45.0
	github.com/twmb/franz-go v1.22.6
)
"""


def source_of(language: str, program: str) -> str:
    return program.replace("CONTAINER", printed(PAGE, rf"^\| {language} \| `([^`]*)`"))


def java_programs() -> dict[str, Command]:
    require("java", "javac", "mvn")
    jars, apache = maven_dependencies("tests/engines/pom.xml"), source_of("Java", JAVA)
    confluent = apache.replace("new KafkaContainer", "new ConfluentKafkaContainer").replace("apache/kafka", "confluentinc/cp-kafka")

    def command(source: str) -> Command:
        def build(folder: Path) -> None:
            (folder / "RoundTrip.java").write_text(source)
            output("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{jars}/*", folder / "RoundTrip.java")

        classes = cached("testcontainers-java", [source, str(jars)], build)
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classes}:{jars}/*", "RoundTrip"]

    return {"Java": command(apache), "Java, as Confluent's image": command(confluent)}


def python_program() -> Command:
    environment = python_with("testcontainers", "testcontainers==4.16.0", "packaging==26.4", "kafka-python==3.0.13")
    return [environment / "bin/python", "-c", source_of("Python", PYTHON)]


def node_program() -> Command:
    source, packages = source_of("Node.js", NODE), ("@testcontainers/kafka@12.2.0", "testcontainers@12.2.4", "kafkajs@2.2.4")

    def install(folder: Path) -> None:
        (folder / "round_trip.mjs").write_text(source)
        output("npm", "install", "--prefix", folder, "--no-audit", "--no-fund", "--ignore-scripts", *packages)

    return ["node", cached("testcontainers-node", [source, *packages], install) / "round_trip.mjs"]


def go_program() -> Command:
    source = source_of("Go", GO)

    def build(folder: Path) -> None:
        (folder / "main.go").write_text(source)
        (folder / "go.mod").write_text(GO_MODULE)
        output("go", "build", "-mod=mod", "-o", "round_trip", ".", folder=folder, seconds=1800)

    return [cached("testcontainers-go", [source, GO_MODULE], build) / "round_trip"]


def programs() -> dict[str, Command]:
    return java_programs() | {"Python": python_program(), "Node.js": node_program(), "Go": go_program()}


@scenario("docker", [Need.GO, Need.NPM], prepare=programs)
def every_module_starts_a_broker_that_serves_a_record(binary: str) -> list[str]:
    commands, problems = programs(), []
    with docker.running(binary) as engine:
        engine.enter()
        output(*printed(PAGE, "`(docker tag [^`]*)`").split())
        for name, command in commands.items():
            try:
                consumed = output(*command, seconds=240, folder=engine.folder, variables=os.environ | SETTINGS)
                problems += difference(f"{name} has consumed", consumed.splitlines(), ["hello"])
            except RuntimeError as error:
                problems.append(f"{name}: {error}")
    return problems
