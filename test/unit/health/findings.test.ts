/** A subject is shown once, and what a finding is about does not depend on its wording. */
import { expect, test } from 'vitest';
import { divergedProblem } from '../../../src/domain/divergence/diverged-problem.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/lib/duration.ts';
import { withNames } from '../../../src/migrations/problem-names.ts';
import { ExcludedAgents } from '../../../src/runtime/leader/work-health/excluded-agents.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { QueriesStage } from '../support/queries-fixture.ts';

function stageOf() {
  const stage = new QueriesStage();
  stage.fleet.join('a');
  const shown = (about?: string) => {
    const { reasons, attention } = stage.queries.overview(about);
    return [...reasons, ...attention].map(({ code, names }) => `${code} ${names[0]}`);
  };
  return { stage, fleet: stage.fleet, shown };
}

test('a diverged type is shown once, and one that degrades the fleet does not hide a new one', () => {
  const { stage, fleet, shown } = stageOf();
  const diverge = (type) => {
    const id = fleet.running('a', { type });
    const divergence = { message: 'changed', offerAt: fleet.at + DAY_MS, waitMs: DAY_MS };
    fleet.emit({ type: 'task.saved', id, attempt: 1 });
    fleet.emit({ type: 'task.suspended', id, attempt: 1, wake: {}, divergence });
  };
  for (const type of ['order', 'refund']) diverge(type);
  expect(shown()).toEqual(['diverged_runs order', 'diverged_runs refund']);
  fleet.wait(MINUTE_MS);
  diverge('invoice');
  stage.problems = [{ cause: 'diverged_tasks', ...divergedProblem('default', fleet.state, fleet.at) }];
  expect(shown()).toEqual(['diverged_tasks order', 'diverged_runs invoice']);
  expect(shown('order')).toEqual(['diverged_tasks order']);
  expect(shown('refund')).toEqual(['diverged_tasks order', 'diverged_runs refund']);
});

test('an exclusion is shown once and on the page of each agent, however many there are and whatever the text says', () => {
  const { stage, shown } = stageOf();
  const excluded = (agent, type) => ({
    agent,
    type,
    error: `\`a\` is not ${agent}`,
    isExcluded: true,
    since: 1,
  });
  stage.failingAgents = [
    ...'b c d e f g h i'.split(' ').map((id) => excluded(id, 'infer')),
    excluded('b', 'train'),
  ];
  stage.problems = [
    { cause: 'excluded_agents', ...new ExcludedAgents(silentLog).check(stage.failingAgents) },
  ];
  expect(shown()).toEqual(['excluded_agents b', 'agent_exclusions train']);
  expect(shown('i')).toEqual(['excluded_agents b', 'agent_exclusions infer']);
  expect(shown('a')).toEqual([]);
});

test('the problem of a leader of 0.10.0 is about the names in its text', () => {
  const { stage, fleet, shown } = stageOf();
  for (const type of ['mail', 'charge', 'scan']) fleet.failed(fleet.running('a', { type }), true);
  const text = '10 of 10 tasks of type `mail` failed in the last 5 minutes; so did most tasks of `charge`';
  const problem = {
    cause: 'failing_tasks',
    subject: 'mail',
    count: 2,
    text,
    remedy: 'see `conclave failures`',
  };
  stage.problems = [withNames(problem)];
  expect(stage.problems[0].names).toEqual(['mail', 'charge']);
  expect(shown()).toEqual(['failing_tasks mail', 'failed_tasks scan']);
  expect(withNames({ ...problem, names: [] }).names).toEqual([]);
});
