/** The overview shows every reason of the fleet's health, and the manual lists every cause. */
import { expect, test } from 'vitest';
import { codes, findingTable, isCause, leaderCauses } from '../../../src/runtime/reads/findings/table.ts';
import { definitions, textOf } from '../../support/docs.ts';
import { QueriesStage } from '../support/queries-fixture.ts';

function stageOf(...ids: string[]) {
  const stage = new QueriesStage();
  for (const id of ids) stage.fleet.join(id);
  return stage;
}

const textsOf = ({ queries }: QueriesStage): string[] => queries.overview().reasons.map(({ text }) => text);
const problemOf = (cause: string) => ({
  cause,
  subject: 'x',
  count: 1,
  text: `about ${cause}`,
  remedy: `mend ${cause}`,
});

test('shows a second ledger', () => {
  const stage = stageOf('a');
  const duplicate = 'the fleet has two ledgers';
  stage.broker = {
    version: null,
    isSound: null,
    replicas: 1,
    storage: 'file',
    bytesMax: 1,
    fsync: null,
    faults: [],
    duplicate,
  };
  expect(stage.queries.overview()).toMatchObject({
    status: { health: 'degraded', reasons: [duplicate] },
    reasons: [{ tone: 'warn', text: duplicate }],
  });
});

test('shows that no agent is alive when all are draining', () => {
  const stage = stageOf('a');
  stage.states.set('a', 'draining');
  expect(stage.queries.overview()).toMatchObject({
    status: { health: 'unhealthy', reasons: ['no agent is alive'] },
    reasons: [{ tone: 'bad', text: 'no agent is alive', view: 'agents' }],
  });
});

test('says why dead agents make the fleet unhealthy, and names them in one line', () => {
  const stage = stageOf('a', 'b', 'c');
  for (const id of ['b', 'c']) stage.states.set(id, 'dead');
  expect(textsOf(stage)).toEqual(['only 1 of 3 agents are alive', 'b and c are dead']);
});

test("shows all of the leader's problems with their remedies, also one of a later release", () => {
  const stage = stageOf('a');
  stage.problems = [...leaderCauses, 'not_invented_yet'].map(problemOf);
  expect(stage.queries.overview().reasons).toMatchObject(
    stage.problems.map(({ text, remedy }) => ({ text, remedy })),
  );
});

test('counts the reasons of one cause that it does not list', () => {
  const stage = stageOf();
  stage.fleet.join('a', { handles: ['scan'] });
  for (let i = 0; i < 150; i += 1) stage.fleet.submit({ type: `type_${i}` });
  stage.problems = [problemOf('value_stream')];
  const unhandled = expect.stringContaining('which no agent handles');
  expect(textsOf(stage)).toEqual([
    'about value_stream',
    unhandled,
    unhandled,
    unhandled,
    'and 147 more like these',
  ]);
});

test('docs/reference/health.md lists each code, with the health that it leads to', () => {
  const guide = textOf('docs/reference/health.md');
  const [ofReaders = '', ofLeader = '', ofWork = ''] = guide.slice(guide.indexOf('## Health')).split(/\n## /);
  const termsIn = (section: string) => definitions(section).map(({ term }) => term);
  expect(definitions(ofReaders).map(({ term, note }) => [term, note])).toEqual(
    codes
      .filter((cause) => isCause(cause) && !leaderCauses.includes(cause))
      .map((cause) => [cause, findingTable[cause].severity]),
  );
  expect(termsIn(ofLeader)).toEqual(leaderCauses);
  expect(termsIn(ofWork)).toEqual(codes.filter((code) => !isCause(code)));
});

test('only a cause of poor health covers a finding', () => {
  const covering = Object.values(findingTable).flatMap((row) => row.coveredBy ?? []);
  expect(covering).not.toEqual([]);
  expect(covering.filter((code) => !isCause(code))).toEqual([]);
});
