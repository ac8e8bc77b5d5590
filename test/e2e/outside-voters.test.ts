/** The console decides a stored vote with an outside voter, and opens no other. */
import { describe, expect, test } from 'vitest';
import { withSites } from '../http/site.ts';
import { storeOutsideVote } from '../support/stored-votes.ts';
import { hasNoBrowser, withReader } from './console-session.ts';

describe.skipIf(hasNoBrowser)('outside voters', () => {
  const start = withSites();
  const { open } = withReader();

  test('still vote, and the form of a new proposal asks only for people', async () => {
    const { servers, fleet, agents } = await start({ agents: [{ id: 'ada' }] });
    await agents[0].leave();
    const id = await storeOutsideVote({ servers }, fleet, ['oncall']);
    const site = await start({ fleet, agents: [{ id: 'ada' }] });
    const page = await open(`${site.http.url}/#/votes/${id}`);
    await page.getByText('voting as oncall').waitFor();
    await page.getByRole('button', { name: /^Approve/ }).click();
    await page.getByRole('button', { name: 'Confirm approval' }).click();
    expect(await site.agents[0].fleet.decision(id)).toMatchObject({ status: 'approved', approve: 1 });

    await page.getByRole('link', { name: /New proposal/ }).click();
    await page.getByLabel('Required approvers').waitFor();
    expect(await page.getByLabel('Additional voters').count()).toBe(0);
  });
});
