/** One benchmark agent in its own process. Its handlers do nothing, and it reports resource usage and CPU profiles. */
import type { JoinOptions } from 'conclave';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ownTally, resultFor } from './contestants/values.ts';
import type { AgentOptions, Question, Usage } from './agent-pool.ts';
import { moduleOf } from './library.ts';
import { startProfile, type Profile } from './report/profile.ts';
import { monitorEventLoopDelay } from 'node:perf_hooks';

const { library, isDurable, hasSource, isIdle, seat, ...given } = JSON.parse(
  process.argv[2] ?? '',
) as AgentOptions;
const { joinFleet } = moduleOf('conclave', library);
const work = seat === undefined ? { tasks: await handlers() } : await voterFor(seat);
const agent = await joinFleet({ slots: 200, ...(isIdle !== true && work), ...given });
let profile: Profile | undefined;

const stalls = monitorEventLoopDelay({ resolution: 20 });
stalls.enable();
setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

const answers: Readonly<Record<Question, () => unknown>> = {
  usage: () => usage(),
  tally: ownTally,
  heap: () => {
    collect();
    return usage();
  },
  profile: async () => {
    profile = await startProfile();
    return null;
  },
  profiled: () => profile?.end(),
};

async function handlers(): Promise<JoinOptions['tasks']> {
  if (hasSource === true) return (await import('./contestants/source-types.ts')).handlers;
  if (isDurable === true)
    return (await import('./contestants/durable-types.ts')).durableTypesOf(library).handlers;
  return { work: ({ payload }) => resultFor(payload) };
}

async function voterFor(capability: string): Promise<Omit<JoinOptions, 'id'>> {
  const { handlers: tasks, vote } = await import('./contestants/vote-types.ts');
  return { tasks, vote, capabilities: [capability] };
}

function usage(): Usage {
  const { user, system } = process.cpuUsage();
  const { rss: residentBytes, heapUsed: heapBytes, external: bufferBytes } = process.memoryUsage();
  const cpuMs = (user + system) / 1_000;
  const peakBytes = process.resourceUsage().maxRSS * 1_024;
  const sizes = { residentBytes, peakBytes, heapBytes, bufferBytes };
  const stallMsMax = stalls.max / 1e6;
  stalls.reset();
  return { id: agent.id, isLeader: agent.isLeader, cpuMs, stallMsMax, ...sizes };
}

process.on('message', (question: Question) => {
  void Promise.resolve(answers[question]()).then((answer) => process.send?.(answer));
});
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
