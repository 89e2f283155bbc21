// KafkaJS, driven by the commands that ../sessions.py describes. usage: node kafkajs_client.js BOOTSTRAP PORT
'use strict'
const net = require('net')
const readline = require('readline')
const { Kafka, PartitionAssigners, Partitioners, logLevel } = require('kafkajs')

const retry = { retries: 5, initialRetryTime: 100, maxRetryTime: 1000 }
const describe = error =>
  `${error.type || error.name}: ${error.message}`.replace(/\n/g, ' ') + (error.cause ? ` <- ${describe(error.cause)}` : '')
const fields = words => words.map(word => word.split(',')).map(([topic, partition, last]) => [topic, Number(partition), last])
// KafkaJS stays with a bootstrap address that accepts connections and then closes them, as the proxy of a dead broker does.
// So each client begins with a random one, and a consumer is replaced after so many restarts in a row.
const MAX_RESTARTS = 20
const bootstrap = () => process.argv[2].split(',').sort(() => Math.random() - 0.5)
const connect = clientId =>
  new Kafka({ clientId, brokers: bootstrap(), requestTimeout: 4000, connectionTimeout: 4000, retry, logLevel: logLevel.ERROR })

// The other members of the group know this assignor under Kafka's name.
const roundRobin = context => ({ ...PartitionAssigners.roundRobin(context), name: 'roundrobin' })

class Session {
  constructor(socket) {
    this.reply = line => socket.writable && socket.write(line + '\n')
    this.polled = []
    this.acks = -1
  }

  async openProducer(name, settings) {
    this.client = connect(name).producer({ maxInFlightRequests: 1, retry, createPartitioner: Partitioners.DefaultPartitioner, ...settings })
    await this.client.connect()
  }

  async producer(name, acks) {
    this.acks = acks === 'all' ? -1 : Number(acks)
    await this.openProducer(name, { idempotent: acks === 'all' })
  }

  async transactor(name, transactionalId) {
    await this.openProducer(name, { idempotent: true, transactionalId, transactionTimeout: 20000 })
  }

  async consumer(name, groupId, ...topics) {
    const timeouts = { sessionTimeout: 6000, rebalanceTimeout: 8000, heartbeatInterval: 1000, maxWaitTimeInMs: 500 }
    let restarts = 0
    const restarting = { ...retry, restartOnFailure: async () => ++restarts <= MAX_RESTARTS }
    this.client = connect(name).consumer({ groupId, partitionAssigners: [roundRobin], minBytes: 10000, retry: restarting, ...timeouts })
    this.client.on(this.client.events.GROUP_JOIN, () => (restarts = 0))
    this.client.on(this.client.events.CRASH, ({ payload }) => {
      if (!payload.restart) this.fatal = payload.error
    })
    await this.client.connect()
    await this.client.subscribe({ topics, fromBeginning: true })
    const eachMessage = async ({ topic, partition, message }) => this.polled.push(`${topic},${partition},${message.offset},${message.value}`)
    await this.client.run({ autoCommit: false, eachMessage })
  }

  // Each send is awaited and has one partition. When KafkaJS retries a send to several leaders, it omits or repeats partitions.
  async send(...words) {
    for (const [topic, partition, value] of fields(words)) {
      const [stored] = await (this.transaction || this.client).send({ topic, messages: [{ partition, value }], acks: this.acks })
      this.reply(`record ${value} ok ${stored ? stored.baseOffset : -1}`)
    }
  }

  async begin() {
    this.transaction = await this.client.transaction()
  }

  async offsets(consumerGroupId, ...words) {
    const topics = fields(words).map(([topic, partition, offset]) => ({ topic, partitions: [{ partition, offset }] }))
    await this.transaction.sendOffsets({ consumerGroupId, topics })
  }

  async commit() {
    await this.transaction.commit()
  }

  async abort() {
    await this.transaction.abort()
  }

  async poll() {
    if (this.fatal) throw this.fatal
    return this.polled.splice(0).join(' ')
  }

  async 'commit-offsets'(...words) {
    await this.client.commitOffsets(fields(words).map(([topic, partition, offset]) => ({ topic, partition, offset })))
    return 'unconfirmed' // A consumer that is restarting returns without sending a request.
  }
}

async function serve(socket) {
  const session = new Session(socket)
  socket.on('error', console.error)
  try {
    for await (const line of readline.createInterface({ input: socket }).on('error', console.error)) {
      const [command, ...words] = line.split(' ')
      await session[command](...words).then(
        result => session.reply(`ok ${result || ''}`),
        error => session.reply(`${session.fatal ? 'fatal' : 'error'} ${describe(error)}`)
      )
    }
  } finally {
    await session.client?.disconnect()
  }
}

net.createServer({ noDelay: true }, socket => serve(socket).catch(console.error)).listen(Number(process.argv[3]), '127.0.0.1')
