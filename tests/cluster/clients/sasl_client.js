// KafkaJS for sasl.py: ADDRESS MECHANISM USER SECRET CA_FILE. Produces one record over TLS.
const fs = require('fs')
const { Kafka, logLevel } = require('kafkajs')

async function main([address, mechanism, username, password, authority]) {
  const sasl = { mechanism: mechanism.toLowerCase(), username, password, oauthBearerProvider: async () => ({ value: password }) }
  const ssl = { ca: [fs.readFileSync(authority)] }
  const timeouts = { connectionTimeout: 60000, authenticationTimeout: 60000 }
  const producer = new Kafka({ brokers: [address], ssl, sasl, ...timeouts, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).producer()
  await producer.connect()
  await producer.send({ topic: 'events', messages: [{ value: 'kafkajs' }] })
  return 'ok'
}

main(process.argv.slice(2)).catch(String).then(result => {
  console.log(result)
  process.exit(0)
})
