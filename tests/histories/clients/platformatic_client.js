// @platformatic/kafka, driven by the commands that ../sessions.py describes. usage: node platformatic_client.js BOOTSTRAP PORT
// Its time-outs, retries and consumer settings are the defaults, because those decide whether an application lives through a restart.
// @ts-check
'use strict'
const net = require('node:net')
const readline = require('node:readline')
const { Consumer, ProduceAcks, Producer } = require('@platformatic/kafka')

/** @typedef {import('@platformatic/kafka').Producer<Buffer, Buffer, Buffer, Buffer>} BufferProducer */

// It stays with a bootstrap address that accepts connections and then closes them, as the proxy of a dead broker does.
// So each client begins with a random one.
const bootstrap = () => process.argv[2].split(',').sort(() => Math.random() - 0.5)

/** @type {(error: Error & {errors?: Error[]}) => string} */
const describe = error => {
  const cause = error.errors?.at(-1) ?? error.cause
  return error.message.replace(/\n/g, ' ') + (cause instanceof Error ? ` <- ${describe(cause)}` : '')
}

/** @type {<T>(value: T | undefined) => T} */
const opened = value => {
  if (value === undefined) throw new Error('the command does not fit the session')
  return value
}

class Session {
  /** @type {BufferProducer | undefined} */ #producer
  /** @type {Awaited<ReturnType<BufferProducer['beginTransaction']>> | undefined} */ #transaction
  /** @type {import('@platformatic/kafka').Consumer<Buffer, Buffer, Buffer, Buffer> | undefined} */ #consumer
  /** @type {string[]} */ #polled = []
  /** @type {Error | undefined} */ fatal

  /** @param {net.Socket} socket */
  constructor(socket) {
    /** @type {(line: string) => void} */
    this.reply = line => void (socket.writable && socket.write(line + '\n'))
  }

  /** @type {(clientId: string, acks: string) => Promise<void>} */
  async producer(clientId, acks) {
    this.#producer = new Producer({ clientId, bootstrapBrokers: bootstrap(), ...(acks === 'all' ? { idempotent: true } : { acks: ProduceAcks.LEADER }) })
  }

  /** @type {(clientId: string, transactionalId: string) => Promise<void>} */
  async transactor(clientId, transactionalId) {
    this.#producer = new Producer({ clientId, bootstrapBrokers: bootstrap(), idempotent: true, transactionalId })
  }

  /** @type {(clientId: string, groupId: string, ...topics: string[]) => Promise<void>} */
  async consumer(clientId, groupId, ...topics) {
    this.#consumer = new Consumer({ clientId, groupId, bootstrapBrokers: bootstrap() })
    const stream = await this.#consumer.consume({ topics })
    stream.on('data', ({ topic, partition, offset, value }) => this.#polled.push(`${topic},${partition},${offset},${value}`))
    stream.on('error', error => (this.fatal ??= error))
    stream.on('close', () => (this.fatal ??= new Error('the stream has ended')))
  }

  /**
   * Each send is awaited and has one partition. The library retries a send to several partitions at the leader of the first.
   * @type {(...words: string[]) => Promise<void>}
   */
  async send(...words) {
    for (const [topic, partition, value] of words.map(word => word.split(','))) {
      const messages = [{ topic, partition: Number(partition), value: Buffer.from(value) }]
      const { offsets } = await (this.#transaction ?? opened(this.#producer)).send({ messages })
      this.reply(`record ${value} ok ${offsets?.[0]?.offset ?? -1}`)
    }
  }

  async begin() {
    // By default it claims to be producer 0, which is fenced if the transactional id has been used before.
    this.#transaction = await opened(this.#producer).beginTransaction({ producerId: -1n, producerEpoch: -1 })
  }

  async commit() {
    await opened(this.#transaction).commit()
  }

  async abort() {
    await opened(this.#transaction).abort()
  }

  async poll() {
    if (this.fatal && this.#polled.length === 0) throw this.fatal
    return this.#polled.splice(0).join(' ')
  }

  async 'commit-offsets'() {
    return 'unconfirmed' // The stream commits by itself.
  }

  async close() {
    await (this.#consumer ?? this.#producer)?.close(true)
  }
}

/** @param {net.Socket} socket */
async function serve(socket) {
  const session = new Session(socket)
  socket.on('error', console.error)
  try {
    for await (const line of readline.createInterface({ input: socket }).on('error', console.error)) {
      const [command, ...words] = line.split(' ')
      try {
        session.reply(`ok ${(await Reflect.get(session, command).apply(session, words)) ?? ''}`)
      } catch (error) {
        session.reply(`${session.fatal ? 'fatal' : 'error'} ${describe(/** @type {Error} */ (error))}`)
      }
    }
  } finally {
    await session.close()
  }
}

net.createServer({ noDelay: true }, socket => serve(socket).catch(console.error)).listen(Number(process.argv[3]), '127.0.0.1')
