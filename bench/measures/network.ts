/** What loopback hides: how often a lone operation crosses the network, and how long it takes when a hop takes time. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { STEPS, type DurableContestant } from '../contestants/durable.ts';
import type { DelayingProxy } from '../delaying-proxy.ts';
import { actorsOf, allOf, compare, medianOf, type DurablePace, type DurableSides } from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atMost, findingOf, type Finding } from './finding.ts';
import { loneRequest, loneWorkflow, warmUp } from './workflows.ts';

export const DELAY_MS = 1;
/** A round trip with this delay takes longer than all the computing and writing of an operation, so the time gives the count. */
const COUNTING_DELAY_MS = 50;

/** Every connection to a contestant's server goes through the proxy. */
export type DistantSides = DurableSides & { readonly proxy: DelayingProxy };

/** `fleet` says in the rows how many processes Conclave has. */
export async function delayedOf(sides: DistantSides, fleet: string, pace: DurablePace): Promise<Finding[]> {
  const { ours, releases, restate, proxy } = sides;
  for (const side of allOf(sides)) await warmUp(side, pace);
  await proxy.setDelay(DELAY_MS);
  const findings: Finding[] = [];
  const loads = [
    { load: loneWorkflow(pace), aim: { target: atMost(1.7) } },
    { load: loneRequest(pace), aim: {} },
  ];
  for (const { load, aim } of loads) {
    const beside = [{ rival: restate, ...aim }, ...releases.map((rival) => ({ rival }))];
    const measure = `${load.measure}, at ${DELAY_MS} ms each way, with ${fleet}`;
    findings.push(...(await compare(ours, pace, { ...load, measure, beside })));
  }
  await proxy.setDelay(0);
  for (const side of allOf(sides)) await actorsOf(side).check();
  return findings;
}

/** For a fleet of one process. Whatever disturbs an operation only adds time, so the fastest try counts. */
export async function hopsOf(sides: DistantSides, { rounds }: DurablePace): Promise<Finding[]> {
  const { ours, restate, proxy } = sides;
  const operations = [
    { name: 'a lone request', target: 8, run: (side: DurableContestant) => actorsOf(side).request(0) },
    { name: `a workflow of ${STEPS} steps`, target: 18, run: (side: DurableContestant) => side.workflow() },
  ];
  await proxy.setDelay(COUNTING_DELAY_MS);
  const findings: Finding[] = [];
  for (const { name, target, run } of operations) {
    const turns = await inTurns(
      rounds,
      new Map(allOf(sides).map((side) => [side.name, () => medianOf(() => run(side), 1)])),
    );
    const countOf = (side: DurableContestant): number[] => {
      const fastestMs = Math.min(...(turns.get(side.name) ?? []).map(({ value }) => value));
      return [2 * Math.floor(fastestMs / (2 * COUNTING_DELAY_MS))];
    };
    findings.push(
      findingOf({
        measure: `network hops of ${name}, with one agent`,
        unit: 'hops',
        ours: countOf(ours),
        rival: restate === null ? undefined : { name: restate.name, values: countOf(restate) },
        target: { of: 'ours', is: 'at most', value: target },
      }),
    );
  }
  await proxy.setDelay(0);
  return findings;
}

/** Shows how close the proxy comes to its delay on this machine. */
export async function roundTripOf(proxy: DelayingProxy, { tasksInTurn }: DurablePace): Promise<Finding> {
  const echo = createServer({ noDelay: true }, (socket) => socket.pipe(socket));
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  const port = await proxy.portTo((echo.address() as AddressInfo).port);
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await proxy.setDelay(DELAY_MS);
  const { value } = await medianOf(async () => {
    socket.write('x');
    await once(socket, 'data');
  }, tasksInTurn);
  await proxy.setDelay(0);
  socket.end();
  await once(echo.close(), 'close');
  return findingOf({
    measure: `a bare round trip at ${DELAY_MS} ms each way, median`,
    unit: 'ms',
    ours: [value],
  });
}
