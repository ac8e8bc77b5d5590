/** Gives the core's explanation what is not in the state, and adds the descendants and recipients of requests that hold a task up. */
import { isDiverged } from '../../../domain/workflows/workflow-state.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { presentAbilities } from '../../../domain/placement/eligibility/ability.ts';
import { blockersOf } from '../../../domain/placement/explain/blockers.ts';
import { explain, type LiveFacts } from '../../../domain/placement/explain/explain.ts';
import type { StreamWait } from '../../../domain/placement/explain/facts.ts';
import { STANDSTILL_MS } from '../../../domain/placement/explain/standstill.ts';
import { requirementOf } from '../../../domain/placement/eligibility/requirement.ts';
import { isFullOfResults } from '../../../domain/retention/task-retention.ts';
import { partsToRun } from '../../../domain/values/needs.ts';
import { withFleetOption } from '../../../lib/suggestions.ts';
import type { ExplanationView } from '../../../wire/views/explanation.ts';
import { isInNoStep, progressOf, runningStepsOf } from '../../heartbeats/progress.ts';
import { announcementsIn } from '../../heartbeats/announcements.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { completedBy } from '../indexes/time-search.ts';
import { settingsKnownTo, type QueriesSource } from '../queries-source.ts';
import { blockingCallView } from '../statistics/blocked-actors.ts';
import { sourceText } from '../../../lib/source-text.ts';
import { sourceNotesOf } from './source-notes.ts';
import { sourceView } from './source-views.ts';
import { currentCallOf } from '../../../domain/workflows/current-call.ts';
import { lackOf } from '../../../domain/placement/eligibility/rules.ts';
import { withAskers } from '../../../domain/placement/eligibility/declarations.ts';

/** The pending tasks that one explanation examines. */
const examined = { skip: 0, take: 10_000, order: 'oldest' } as const;

/** Another process than the leader knows only that the value stream has a problem, and that the task uses the stream. */
function streamWaitOf(state: FleetState, task: Task, source: QueriesSource): StreamWait | null {
  if (source.streamObstacleTo !== undefined) {
    const why = source.streamObstacleTo(task);
    return why === null ? null : { why, isCertain: true };
  }
  const found = source.problems?.().find(({ cause }) => cause === 'value_stream');
  if (found === undefined || partsToRun(state, task).length === 0) return null;
  return { why: found.text, isCertain: false };
}

export function explanationOf(
  state: FleetState,
  task: Task,
  source: QueriesSource,
  {
    stateOf,
    catalog,
    kept,
  }: Pick<LiveFacts, 'stateOf'> & { readonly catalog: () => Catalog; readonly kept: KeptTasks },
): ExplanationView {
  const announcements = announcementsIn(source.roster);
  const settings = settingsKnownTo(source);
  const explained = (each: Task): ExplanationView => {
    const view = explain(state, each, {
      now: source.ledgerNow(),
      ...announcements,
      stateOf,
      isLeader: source.isLeader === true,
      progress: progressOf(each, source.roster, source.now()),
      runningSteps: isInNoStep(state, each, source.roster)
        ? { names: [], total: 0 }
        : runningStepsOf(each, source.roster),
      pending: each.status === 'pending' ? catalog().tasks({ status: 'pending' }, examined).items : [],
      streamWait: each.status === 'pending' ? streamWaitOf(state, each, source) : null,
      isFullOfResults: settings !== undefined && isFullOfResults(state, settings),
      isHeldBack: each.status === 'pending' && source.isHeldBack?.(each) === true,
      failingAgents: source.failingAgents?.(),
      withheldSlots: each.status === 'pending' ? source.withheldSlots?.() : undefined,
      endedEarlier: () => completedBy(catalog(), source.ledgerNow() - STANDSTILL_MS),
      pendingTotal: state.counts.tasks.pending,
    });
    const hasRemedies = isDiverged(each) || currentCallOf(each) !== null || view.failing !== undefined;
    return withNotes(
      explanationIn(source.fleet, view, hasRemedies),
      sourceNotesOf(state, each, source, source.ledgerNow()),
    );
  };
  if (task.status !== 'suspended') return withSource(explained(task), state, task, source);
  const abilities = presentAbilities(state, announcements);
  const isUnplaceable = (each: Task): boolean =>
    lackOf(withAskers(state, requirementOf(each)), abilities) !== null;
  const readCold = (ids: readonly string[]): (Task | undefined)[] =>
    kept.together(ids, (id) => kept.latest(id));
  const blockers = blockersOf(state, task, { isUnplaceable, readCold }).map(({ task: each, key }) => {
    const { id, type, options } = each.spec;
    const { status, text } = explained(each);
    const current = isDiverged(each) ? null : currentCallOf(each);
    const call = current && { call: blockingCallView(current) };
    return { id, type, name: options?.name ?? null, key, status, text, ...call };
  });
  return { ...explained(task), ...(blockers.length > 0 && { blockers }) };
}

function withNotes(view: ExplanationView, notes: readonly string[]): ExplanationView {
  if (notes.length === 0) return view;
  const { text, wait } = view;
  return {
    ...view,
    text: [text, ...notes].join('. '),
    ...(wait && { wait: { ...wait, notes: [...wait.notes, ...notes] } }),
  };
}

/** The task of a source runs even while the source is paused or waits, so its status explains only why it has no agent. */
function withSource(
  view: ExplanationView,
  state: FleetState,
  { spec }: Task,
  viewer: QueriesSource,
): ExplanationView {
  const source = state.sources.get(spec.type);
  if (source?.task !== spec.id) return view;
  const shown = sourceView(state, source, viewer);
  const { name, agent, reason, remedy } = shown;
  const parts = [`is the source \`${name}\`${agent === null ? '' : ` on ${agent}`}: ${sourceText(shown)}`];
  if (shown.state === 'unassigned') parts.push(`It ${view.text}`);
  if (reason !== undefined) parts.push(`The reason: ${reason}`);
  if (remedy !== undefined) parts.push(`To continue: ${remedy}`);
  return { ...view, text: parts.join('. ') };
}

/** Names the fleet in the commands that an explanation suggests, which the core cannot do. */
function explanationIn(fleet: string, view: ExplanationView, hasRemedies: boolean): ExplanationView {
  const agents = view.agents.map((agent) => ({
    ...agent,
    obstacles: agent.obstacles.map((each) => ({ ...each, remedy: withFleetOption(each.remedy, fleet) })),
  }));
  // The text of a failed task quotes its error, which must stay as it is.
  if (!hasRemedies && view.status !== 'pending') return { ...view, agents };
  const { wait } = view;
  return {
    ...view,
    agents,
    ...(wait && {
      wait: {
        ...wait,
        cause: withFleetOption(wait.cause, fleet),
        notes: wait.notes.map((each) => withFleetOption(each, fleet)),
      },
    }),
    text: withFleetOption(view.text, fleet),
  };
}
