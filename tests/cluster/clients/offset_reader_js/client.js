// The readers of tests/harness/offset_readers.py. KafkaJS consumes only in groups. usage: client.js BOOTSTRAP READ...
const { Kafka, CompressionTypes, CompressionCodecs, logLevel } = require('kafkajs')

CompressionCodecs[CompressionTypes.Snappy] = require('kafkajs-snappy')

async function read(name, topic, offset, maxBytes) {
  const kafka = new Kafka({ clientId: name, brokers: [process.argv[2]], connectionTimeout: 30000, logLevel: logLevel.ERROR })
  const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 2000, maxBytesPerPartition: Number(maxBytes) })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  if (offset > 0) consumer.on(consumer.events.GROUP_JOIN, () => consumer.seek({ topic, partition: 0, offset }))
  await consumer.run({ eachMessage: async ({ message }) => console.log(name, message.offset, message.value.toString()) })
}

for (const words of process.argv.slice(3)) read(...words.split(',')).catch(console.error)
