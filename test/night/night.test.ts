/** The scripted night of the tests and screenshots is deterministic, and a real server shows it correctly. */
import { expect, test } from 'vitest';
import { hashOf } from '../../src/wire/encoding/entry.ts';
import { perimeter } from './perimeter.ts';
import { stage, type Stage } from './stage.ts';

const night = perimeter();

test('the scripted night always produces the same ledger', () => {
  // Each entry has the hash of the one before it.
  const [first, second] = [night, perimeter()].map(({ writer }) => writer.entries.at(-1));
  expect(first).toBeDefined();
  expect(hashOf(first ?? new Uint8Array())).toBe(hashOf(second ?? new Uint8Array()));
});

test('a server shows the scripted night, unchanged while its clock is stopped', async () => {
  const shown = await stage(night);
  try {
    const overview = await read(shown, 'overview');
    expect(overview).toMatchObject({
      status: { health: 'degraded', leader: 'hunter_2', term: 7 },
      reasons: [
        { text: 'hunter_1 is dead', detail: '3 of its 4 tasks reassigned' },
        { text: 'sensor_2 is suspect' },
        { text: '1 pending task needs `malware_analysis`, which no agent has' },
      ],
      leader: { cause: 'After hunter_1 died', vacancy_ms: 639, next: 'responder_2' },
      votes: [{ description: 'Cut db-07 off the network', tally: { approve: { count: 3 } } }],
    });
    expect(await read(shown, 'agents/sensor_2')).toMatchObject({ state: 'suspect', heard_ms_ago: 3_400 });
    expect(await read(shown, 'machines/election/hunter_2')).toMatchObject({ state: 'leading' });
    expect(await read(shown, 'overview')).toEqual(overview);

    const then = await read(shown, 'overview?time=2026-12-17T03:12:10.214Z');
    expect(then).toMatchObject({
      is_past: true,
      reasons: [
        { text: 'hunter_1 was dead' },
        { text: '1 pending task needed `malware_analysis`, which no agent had' },
      ],
      leader: { id: 'hunter_2' },
    });
    expect((then as { readonly losses: unknown }).losses).toEqual(
      expect.arrayContaining([
        { type: 'scan', agent: 'hunter_1', attempts: 2 },
        { type: 'triage', agent: 'hunter_1', attempts: 1 },
        { type: 'detonate', agent: 'hunter_1', attempts: 1 },
      ]),
    );
  } finally {
    await shown.close();
  }
});

async function read({ http }: Stage, path: string): Promise<unknown> {
  const answer = await fetch(`${http.url}/coordination/${path}`);
  return answer.json();
}
