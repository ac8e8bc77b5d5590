/** Work that a deployment adds after a failure runs if the task still compensates. */
import { runInThisContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { HOUR } from '../simulation/support/workflow-stage.ts';
import { fails, run } from './support/order-run.ts';

describe('a deployment that adds work after a failure which has been compensated', () => {
  /** `body` is the handler's `try` block. */
  const sagaOf = (body: string, undo = "catch { await step('refund', act('refund')) }") =>
    runInThisContext(
      `(fails) => ({ act, isNew }) => async (_, { step, call, sleep }) => {
        let isShipped = false;
        try { ${body}; isShipped = true } ${undo}
        await sleep('archive', ${HOUR});
      }`,
    )(fails);
  const ship = "step('ship', fails)";
  const add = "step('added', act('added'))";
  const refundUnlessShipped =
    "finally { if (!isShipped) await step('refund', act('refund')); await sleep('pause', 3e6) }";

  test('is reported before a failed step whose catch is a callback', async () => {
    const { log } = await run(
      sagaOf(`if (isNew()) await ${add}; await ${ship}.catch(() => step('undo', act('undo')))`),
    );
    expect(log).toContain('the new step added has run although the task had already reached ship');
  });

  test.each([
    ['a catch that throws again', `try { await ${ship} } catch (e) { if (isNew()) await ${add}; throw e }`],
    [
      'a callback that rejects',
      `await ${ship}.catch(async (e) => (isNew() && await ${add}, Promise.reject(e)))`,
    ],
    [
      'a callback that returns a rejection',
      `await ${ship}.catch(async (e) => { if (isNew()) return ${add}.then(() => Promise.reject(e)); throw e })`,
    ],
    ['a finally', `try { await ${ship} } finally { if (isNew()) await ${add} }`],
    ['a callback of finally', `await ${ship}.finally(() => isNew() && ${add})`],
    [
      'a later throw',
      `const [end] = await Promise.allSettled([${ship}]); if (isNew()) await ${add}; if (end.reason) throw end.reason`,
    ],
    [
      'another failure, which the run had caught too',
      `try { await step('mail', fails) } catch { if (isNew()) await ${add} } await ${ship}`,
    ],
    [
      'a finally that always runs',
      `try { await ${ship} } catch { if (isNew()) await ${add} }`,
      "finally { await step('refund', act('refund')) }",
    ],
    [
      'a catch in a loop, which a throw follows',
      `for (const n of [1]) try { await ${ship}; return } catch { if (isNew()) await ${add} } throw 1`,
    ],
    [
      'a branch that goes on to the next round',
      `for (const n of [1]) { if (!await ${ship}.catch(() => null)) { if (isNew()) await ${add}; continue } return } throw 1`,
    ],
    [
      'a catch before a throw that tests for the success',
      `for (const n of [1]) try { await ${ship}; isShipped = true } catch { if (isNew()) await ${add} } if (!isShipped) throw 1`,
    ],
    [
      'a catch that returns, and leaves the condition of a finally alone',
      `try { await ${ship} } catch { if (isNew()) await ${add}; return }`,
      refundUnlessShipped,
    ],
  ])('runs it if the compensation still follows: %s', async (_name, body, undo?) => {
    const { effects, status } = await run(sagaOf(body, undo));
    expect([effects, status]).toEqual([['refund', 'added'], 'completed']);
  });
});
