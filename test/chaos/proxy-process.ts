/**
 * An agent's proxies, one per server. They run in the agent's network namespace, so network faults affect them too. They parse
 * the NATS protocol, to drop or reorder single messages.
 */
import { SeededRandom } from '../../src/simulation/engine/random.ts';
import { startTcpProxy, type FrameFate, type TcpProxy } from '../support/tcp-proxy.ts';
import type { ProxyAddresses, ProxyTargets, LinkFaults, LinkFaultsUpdate } from './link-faults.ts';

const { seed, servers } = JSON.parse(process.argv[2] ?? '') as ProxyTargets;
const random = new SeededRandom(seed);
const proxies = new Map<string, TcpProxy>();
for (const { name, host, port } of servers) proxies.set(name, await startTcpProxy({ host, port }));

process.on('disconnect', () => process.exit());
process.on('message', ({ linkFaults, server }: LinkFaultsUpdate) => {
  for (const [name, proxy] of proxies)
    if (server === undefined || name === server) setLinkFaults(proxy, linkFaults);
});
const addresses: ProxyAddresses = { urls: [...proxies.values()].map(({ url }) => url) };
process.send?.(addresses);

function setLinkFaults(proxy: TcpProxy, linkFaults: LinkFaults): void {
  const { acksSwallowed, overtaken, delayMs, stalled } = linkFaults;
  proxy.delay(delayMs);
  proxy.throttle(linkFaults.bytesPerSecond ?? Infinity);
  proxy.judge(acksSwallowed === 0 && overtaken === 0 ? null : (frame) => fateOf(frame, linkFaults));
  proxy.heal();
  if (stalled !== null) proxy.stall(stalled);
}

function fateOf(frame: Buffer, { acksSwallowed, overtaken, overtakenMs }: LinkFaults): FrameFate {
  if (!isMessage(frame)) return { heldMs: 0 };
  if (acksSwallowed > 0 && isPublishAck(frame) && random.next() < acksSwallowed) return 'lost';
  return { heldMs: random.next() < overtaken ? random.next() * overtakenMs : 0 };
}

function isMessage(frame: Buffer): boolean {
  return (
    frame.length > 4 &&
    (frame.toString('latin1', 0, 4) === 'MSG ' || frame.toString('latin1', 0, 5) === 'HMSG ')
  );
}

/** JetStream acknowledges a publish with just `{"stream":"CONCLAVE_…", "seq":…}`. */
function isPublishAck(frame: Buffer): boolean {
  return frame.includes('{"stream":"') && frame.includes('"seq":') && frame.length < 512;
}
