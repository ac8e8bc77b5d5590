/** The screen of `conclave watch` shows the essentials, and fits the terminal. */
import { expect, test } from 'vitest';
import { rendered } from '../../../src/cli/output/styled.ts';
import { widthOf } from '../../../src/cli/output/width.ts';
import { linesOf, sparkline } from '../../../src/cli/watch/frame.ts';
import { noRates, withRatesOf } from '../../../src/cli/watch/rates.ts';
import { pastStateQueries } from '../../../src/runtime/reads/past-state-queries.ts';
import { Harness } from '../support/harness.ts';

function pageOf(fleet: Harness, size: { readonly width: number; readonly height: number }): string[] {
  const overview = pastStateQueries(fleet.state, 'night').overview();
  const lines = linesOf({ overview, rates: withRatesOf(overview.status, noRates), ...size });
  for (const line of lines) expect(rendered(line, true)).not.toContain('\u001b[2J');
  return lines.map((line) => rendered(line, false));
}

test('shows the leader, the waiting tasks with reasons, and the working agents', () => {
  const fleet = new Harness();
  fleet.join('ada', { slots: 3, handles: ['scan'] });
  fleet.running('ada', { type: 'scan' });
  fleet.submit({ type: 'cook' });
  const page = pageOf(fleet, { width: 80, height: 100 }).join('\n');
  expect(page).toMatch(/^night {2}degraded +leader leads, term 1/);
  expect(page).toMatch(/1 pending task was of type `cook`, which no agent handled/);
  expect(page).toMatch(/cook +1 +0 +0 {2}no agent could run it/);
  expect(page).toMatch(/ada +■□□/);
});

test('the frame fits the terminal, and untrusted text cannot move the cursor', () => {
  const fleet = new Harness();
  const long = '\u001b[2J漢'.repeat(50);
  for (let each = 0; each < 12; each += 1) {
    fleet.join(`agent_${each}`, { slots: 4 * each + 1 });
    fleet.submit({ type: `a_type_with_a_very_long_name_${each}` });
    fleet.propose({ description: long });
  }
  for (const width of [40, 80]) {
    const page = pageOf(fleet, { width, height: 24 });
    expect(page.length).toBeLessThanOrEqual(24);
    for (const line of page) expect(widthOf(line), line).toBeLessThanOrEqual(width);
  }
});

test('a chart spans from zero to the largest value', () => {
  expect(sparkline([0, 1, 2, 4, 8])).toBe('▁▂▃▅█');
  expect(sparkline([0, 0])).toBe('▁▁');
});
