/**
 * Sends one message repeatedly at a given rate, from its own process so that it does not slow the measurement. It sends at most
 * a third of what this machine can deliver to one process, because a leader that cannot read its input resigns by design. Takes
 * one JSON argument, reports when the flood starts, and reports the count when it is stopped.
 */
import { performance } from 'node:perf_hooks';
import { connect, JSONCodec } from 'nats';

const { login, probeLogin, inboxPrefix, subject, body, perSecondMax } = JSON.parse(process.argv[2]);
const AT_ONCE = 500;
let number = 0;
const PROBES = 20_000;
const nc = await connect({ ...login, inboxPrefix });
const codec = JSONCodec();
const data = codec.encode(body);
const perSecond = Math.min(perSecondMax, (await deliveredPerSecond()) / 3);
nc.subscribe(`${inboxPrefix}.>`, { callback: () => undefined });
const startedAt = performance.now();
let sent = 0;
let isOver = false;
process.on('message', () => (isOver = true));
process.on('disconnect', () => process.exit(1));

while (!isOver) {
  await send(nc, subject);
  if (sent === 0) process.send('flooding');
  sent += AT_ONCE;
  const earlyMs = startedAt + (sent / perSecond) * 1_000 - performance.now();
  await new Promise((resolve) => setTimeout(resolve, Math.max(0, earlyMs)));
}
process.send({ sent });
await nc.close();
process.disconnect();

async function send(by, to) {
  for (let i = 0; i < AT_ONCE; i += 1) by.publish(to, next(), { reply: `${inboxPrefix}.x` });
  await by.flush();
}

/** A heartbeat counts only if its number is higher than the last. */
function next() {
  return 'number' in body ? codec.encode({ ...body, number: ++number }) : data;
}

/** Measured by sending to this process itself, as a user with that permission. */
async function deliveredPerSecond() {
  const prober = await connect(probeLogin);
  const probe = prober.subscribe('probe', { max: PROBES });
  const from = performance.now();
  for (let i = 0; i < PROBES; i += AT_ONCE) await send(prober, 'probe');
  for await (const _ of probe);
  const tookMs = performance.now() - from;
  await prober.close();
  return (PROBES * 1_000) / tookMs;
}
