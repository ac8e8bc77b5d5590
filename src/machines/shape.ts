/** Sends a machine's shape to the ledger, for the console and `conclave graph`. */
import { createHash } from 'node:crypto';
import type { AnyStateMachine } from 'xstate';
import { SHAPE_BYTES_MAX, type ReportedChart } from '../domain/statecharts/statecharts-model.ts';
import { chartOf, chartTreeOf, describeMachine, type ActorDescriber } from '../lib/chart-graph.ts';
import { utf8Length } from '../lib/utf8-length.ts';
import type { WorkflowAttempt } from '../runtime/agent/workflows/workflow-attempt.ts';
import { workOf } from './actors.ts';
import type { InstanceAttempt } from './driver.ts';

/** Every assignment of the type carries it. */
const DIGEST_LENGTH = 11;

const describe: ActorDescriber = (logic) => {
  const work = workOf(logic);
  return work?.kind === 'task' ? { kind: 'task', type: work.type.type } : (work ?? describeMachine(logic));
};

export function shapeOf(machine: AnyStateMachine, version: number): Required<ReportedChart> {
  const tree = JSON.stringify(chartTreeOf(machine, describe));
  const digest = createHash('sha256').update(`${version} ${tree}`).digest('base64url');
  const shape = utf8Length(tree) <= SHAPE_BYTES_MAX ? tree : JSON.stringify(chartOf(machine, describe));
  return { version, digest: digest.slice(0, DIGEST_LENGTH), shape };
}

/** The attempt, with the chart added to its reports if the ledger lacks it. */
export function withShape(
  durable: WorkflowAttempt,
  { shape, ...identity }: Required<ReportedChart>,
): InstanceAttempt['durable'] {
  if (durable.charts.includes(identity.digest)) return durable;
  const fits = utf8Length(shape) <= Math.min(SHAPE_BYTES_MAX, durable.changesBytesMax);
  const chart = fits ? { ...identity, shape } : identity;
  const { at, saved, messages, open, isLowered, changesBytesMax, cancellation, format } = durable;
  return {
    ...{ at, saved, messages, open, isLowered, changesBytesMax, cancellation, format },
    now: () => durable.now(),
    instance: durable.instance,
    fetchChart: (version) => durable.fetchChart(version),
    freeSlot: () => durable.freeSlot(),
    tag: (tags) => durable.tag(tags),
    warn: (text) => durable.warn(text),
    setTimer: (ms, clock, run) => durable.setTimer(ms, clock, run),
    blame: (blame) => durable.blame(blame),
    commit: (changes) => durable.commit({ ...changes, chart }),
    suspend: (changes, wake) => durable.suspend({ ...changes, chart }, wake),
    completeWith: (changes) => durable.completeWith({ ...changes, chart }),
  };
}
