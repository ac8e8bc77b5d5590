/** Every row of the table of a schedule's fields survives each route, so a new row is tested as soon as it exists. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import {
  scheduleFacts,
  scheduleFields,
  scheduleOptions,
} from '../../src/domain/schedules/schedule-fields.ts';
import { restore, snapshotOf } from '../../src/domain/fleet/snapshot.ts';
import { schedulesModel } from '../../src/domain/schedules/schedules-model.ts';
import { snakeCase } from '../../src/lib/snake-case.ts';
import { decode, encode } from '../../src/wire/encoding/codec.ts';
import { replayed, start, task } from '../simulation/support/schedule-fleet.ts';
import { conclave } from '../support/command.ts';
import { root, withSites } from './site.ts';

const open = withSites();
const byName = { cron: '30 2 1 1 *', timezone: 'Europe/Berlin' };
const byKind = {
  flag: true,
  duration: 90_000,
  integer: 7,
  text: 'some',
  name: 'some',
  names: ['some'],
  tags: ['some'],
};
const base = { cron: '0 0 1 1 *' };

describe.each(scheduleFields)('$name', ({ name, flag, value: { kind } }) => {
  const value = byName[name] ?? byKind[kind];
  const fields = { ...(name !== 'everyMs' && base), [name]: value };

  test('reaches the ledger, a snapshot, the digest, the public event and the view, and can be removed', async () => {
    const { fleet, view, events, entries } = await start();
    await fleet.schedule('s', { ...base, task });
    expect(await fleet.schedule('s', { ...fields, task })).toMatchObject(fields);
    await fleet.schedule('s', { ...fields, task });
    expect(await view()).toMatchObject(fields);
    const snapshot = encode(snapshotOf(replayed(entries()).state, { lastHash: '' }), 'msgpack');
    const restored = restore(decode(snapshot, {})).state.schedules.get('s');
    expect({ ...restored, ...restored.timing }).toMatchObject(fields);
    await fleet.schedule('s', { ...base, task });
    expect((await view())[name]).not.toEqual(value);
    const [before, changed, after, ...others] = events('schedule.set');
    expect(others).toEqual([]);
    expect(changed.definition.digest).not.toBe(before.definition.digest);
    expect(after.definition).toEqual(before.definition);
    expect(schedulesModel.events['schedule.set'].publish(changed)).toMatchObject(fields);
  });

  test('is set and shown over HTTP, in the console and with the command', async () => {
    const { call, fleet, servers } = await open({ agents: [{ id: 'ada', tasks: { job: () => null } }] });
    const json = Object.fromEntries(Object.entries(fields).map(([key, each]) => [snakeCase(key), each]));
    const { body } = await call(`${root}/schedules/s`, {
      method: 'PUT',
      json: { ...json, task: { task_type: 'job' } },
    });
    expect(body).toMatchObject(json);
    const run = (...words) => conclave([...words, '--servers', servers, '--fleet', fleet]);
    const flags = [
      `--${flag}`,
      ...(kind === 'flag' ? [] : [kind === 'duration' ? `${value}ms` : String(value)]),
    ];
    const timing = name === 'everyMs' || name === 'cron' ? [] : ['--cron', base.cron];
    const set = await run('schedule', 't', 'job', ...timing, ...flags, '--json');
    expect(JSON.parse(set.stdout)).toMatchObject(fields);
    const fact = scheduleOptions.find((each) => each.name === name)?.fact(value);
    if (fact === undefined) return;
    expect(scheduleFacts(body, snakeCase)).toContainEqual(fact);
    expect((await run('schedules', 't')).stdout.replaceAll(/ +/g, ' ')).toContain(
      `${fact[0].toLowerCase()} ${fact[1]}`,
    );
  });

  test('is an argument in Python', () => {
    const source = readFileSync(new URL('../../src/python/conclave/schedules.py', import.meta.url), 'utf8');
    expect(source).toContain(`\n    ${flag.replaceAll('-', '_')}: ${kind === 'duration' ? 'Duration' : ''}`);
  });
});

test('a schedule has the stored form and the digest that release 0.10.0 gave it', async () => {
  const { fleet, events, entries } = await start();
  await fleet.schedule('a', { everyMs: 60_000, task });
  await fleet.schedule('b', {
    cron: '30 2 * * *',
    timezone: 'Europe/Berlin',
    overlap: true,
    lateMs: 5_000,
    task,
  });
  const stored = events('schedule.set').map(({ definition }) => JSON.stringify({ ...definition, task: 0 }));
  expect(stored).toEqual([
    '{"timing":{"everyMs":60000},"overlap":false,"lateMs":null,"task":0,"bytes":155,"digest":"jVgGzGTcDu1wJLeDKFFiOf"}',
    '{"timing":{"cron":"30 2 * * *","timezone":"Europe/Berlin"},"overlap":true,"lateMs":5000,"task":0,"bytes":155,"digest":"1WuK3QrXzdagajWgjxh-H_"}',
  ]);
  const snapshot = JSON.stringify(snapshotOf(replayed(entries()).state, { lastHash: '' }));
  expect(snapshot).toContain('["a",60000,false,null,{"digest":""');
  expect(snapshot).toContain('["b",["30 2 * * *","Europe/Berlin"],true,5000,{"digest":""');
});

test('the task in the view of a schedule can be set again', async () => {
  const { fleet, view } = await start();
  await fleet.schedule('s', { ...base, task: { ...task, priority: 5, group: 'tenant:acme' } });
  const shown = (await view()).task;
  await fleet.schedule('copy', { ...base, task: shown });
  expect((await view('copy')).task).toEqual(shown);
});
