/** A forgotten `await`, `return` or `catch` is loud, or means what it means in plain code. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { HOUR, lenientStage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const fail = () => Promise.reject(new Error('503'));

test('work with only a catch or finally is finished, with its fallback, before the task completes', async () => {
  const ran = [];
  const { outcome } = await lenientStage({
    child: (_, { sleep }) => sleep('work', HOUR).then(() => ran.push('child')),
    work: (_, { step, call }) => {
      void step('audit', fail).catch(async () => {
        await step('fallback', () => ran.push('fallback'));
      });
      void call('mail', { type: 'child' })
        .catch(() => null)
        .finally(() => ran.push('finally'));
      return Promise.race([
        step('loser', () => new Promise(() => undefined)).catch(() => null),
        step('winner', () => 1),
      ]);
    },
  });
  expect([(await outcome('work')).result, ran]).toEqual([1, ['fallback', 'child', 'finally']]);
});

test('work that forEach has begun is named in the log, and shown as given up', async () => {
  const { fleet } = await lenientStage({
    work: (_, { step }) => {
      for (const order of ['a', 'b'])
        void step(`charge-${order}`, () => new Promise(() => undefined)).then(() => step('ship', () => 1));
    },
  });
  const task = await fleet.submit({ type: 'work' });
  await task.outcome();
  const pieces = [];
  for await (const piece of task.output()) pieces.push(piece);
  expect(JSON.stringify(pieces)).toContain('returned without waiting for step charge-a, step charge-b');
  expect((await fleet.workflow(task.id)).saved.map(({ mark }) => mark)).toEqual(['dropped', 'dropped']);
});

test('continueAsNew fails the task if its value is not returned, unless it was only prepared', async () => {
  const { outcome } = await lenientStage({
    forgets: async (_, { continueAsNew }) => {
      await Promise.resolve(continueAsNew(1));
    },
    prepares: ({ payload }, { continueAsNew }) => {
      const next = continueAsNew(1);
      return payload === 1 ? 'done' : next;
    },
  });
  expect((await outcome('forgets')).error.message).toContain('return continueAsNew(payload)');
  expect((await outcome('prepares')).result).toBe('done');
});

test('a timeout that is combined with the signal of the handler ends its wait', async () => {
  const simulation = await lenientStage({
    work: (_, { receive, signal }) => {
      const limit = new AbortController();
      void simulation.sleep(8_000).then(() => limit.abort(new DOMException('too late', 'TimeoutError')));
      return receive('answer', { signal: AbortSignal.any([signal, limit.signal]) }).catch(
        (error: unknown) => error.name,
      );
    },
  });
  const task = await simulation.fleet.submit({ type: 'work', maxRetries: 0 });
  await simulation.pass(HOUR);
  expect((await simulation.fleet.task(task.id)).result).toBe('TimeoutError');
  expect(await logOf(task)).toContain('the signal of answer timed out after the task had suspended');
});

test.each([
  ['waits', ({ sleep }) => sleep('later', HOUR)],
  ['has returned', () => null],
])('an unhandled error of a step fails the attempt while the handler %s', async (_name, rest) => {
  const { outcome } = await lenientStage({
    work: (_, context) => {
      void context.step('audit', fail).finally(() => null);
      return rest(context);
    },
  });
  expect(await outcome('work', { maxRetries: 1 })).toMatchObject({ attempt: 1, error: { message: '503' } });
});

test('an error is still taken after execa has replaced process.emit', () => {
  const program = `
    const { execa } = await import('execa');
    const { ownRejections } = await import('./src/sdk/steps/journal/unhandled.ts');
    ownRejections(new Error('earlier'), () => undefined);
    await execa('true');
    const own = new Error('own');
    ownRejections(own, () => console.log('taken'));
    void Promise.reject(own).finally(() => void execa('true'));`;
  const flags = ['--input-type=module', '-e', program];
  expect(spawnSync(process.execPath, flags, { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: 'taken\n',
  });
});

test('other unhandled rejections still end the process', () => {
  const program = `
    const { ownRejections } = await import('./src/sdk/steps/journal/unhandled.ts');
    const own = new Error('own');
    ownRejections(own, () => (console.log('taken'), void Promise.reject(new Error('foreign'))));
    void Promise.reject(new Error('wrapped', { cause: own }));`;
  const flags = ['--input-type=module', '-e', program];
  const { status, stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' });
  expect([status, stdout, /^Error: \w+/m.exec(stderr)[0]]).toEqual([1, 'taken\n', 'Error: foreign']);
});
