/** Work that a deployment adds after a failure runs if the task still compensates, and is refused if it would take that failure back. */
import { runInThisContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { HOUR } from '../simulation/support/workflow-stage.ts';
import { fails, run } from './support/order-run.ts';

describe('a deployment that adds work after a failure which has been compensated', () => {
  /** The text of a handler decides, so each variant is a whole handler. `body` is its `try` block. */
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

  test.each([
    ['a catch', `try { await ${ship} } catch (e) { if (!isNew()) throw e; await ${add} }`],
    ['a callback', `await ${ship}.catch((e) => (!isNew() ? Promise.reject(e) : ${add}))`],
    [
      'an if before an else that throws',
      `try { await ${ship} } catch (e) { if (isNew()) await ${add}; else throw e }`,
    ],
    ['a return before a throw', `await ${ship}.catch((e) => { if (isNew()) return ${add}; throw e })`],
    ['the work after it', `await ${ship}.catch((e) => { if (!isNew()) throw e }); await ${add}`],
    [
      'a catch around a child',
      `try { await call('ship', { type: 'broken', maxRetries: 0 }) } catch (e) { if (!isNew()) throw e; await ${add} }`,
    ],
    [
      'a catch, before a finally with a condition',
      `try { await ${ship} } catch (e) { if (!isNew()) throw e; await ${add} }`,
      "catch {} finally { if (!isShipped) await step('refund', act('refund')) }",
    ],
    [
      'a catch, if the refund came after a wait',
      `try { await ${ship} } catch (e) { if (!isNew()) throw e; await ${add} }`,
      "catch { await sleep('pause', 1000); await step('refund', act('refund')) }",
    ],
    [
      'a further round of a loop that returns',
      `for (const n of isNew() ? [1, 2] : [1]) try { await (n === 1 ? ${ship} : ${add}); return } catch {} throw 1`,
    ],
    [
      'a catch before a return, which a throw follows',
      `for (const n of [1]) { try { await ${ship} } catch { if (!isNew()) continue; await ${add} } return } throw 1`,
    ],
    [
      'a catch that sets what a later throw tests',
      `let id; try { id = await ${ship} } catch { if (isNew()) id = await ${add} } if (id === undefined) throw 1`,
    ],
    [
      'a catch before a throw that tests something else',
      `try { await ${ship} } catch { if (isNew()) await ${add} } if (!isNew()) throw 1`,
    ],
    [
      'a catch that sets the condition of a finally',
      `try { await ${ship} } catch { if (isNew()) isShipped = await ${add}.then(() => true); return }`,
      refundUnlessShipped,
    ],
    [
      'a catch that calls a function which sets it',
      `const done = () => (isShipped = true); try { await ${ship} } catch { if (isNew()) { await ${add}; done() } return }`,
      refundUnlessShipped,
    ],
    [
      'a callback whose result sets it',
      `isShipped = await ${ship}.catch(() => isNew() && ${add}.then(() => true)); return`,
      refundUnlessShipped,
    ],
  ])('is refused if that swallows the failure: %s', async (_name, body, undo?) => {
    const { effects, error } = await run(sagaOf(body, undo));
    expect(effects).toEqual(['refund']);
    expect(error).toContain('the new step added goes on after a failure that has already led to refund');
  });

  test('is refused if it returns from the catch that has compensated', async () => {
    const undo = `catch { if (isNew()) { await ${add}; return } await step('refund', act('refund')) }`;
    const { effects, error } = await run(sagaOf(`await ${ship}`, undo));
    expect(effects).toEqual(['refund']);
    expect(error).toContain('the failure of step ship leads to step added instead of refund');
  });

  test.each([
    ['before the failed step', `if (isNew()) await ${add}; await ${ship}`],
    ['beside the failed step', `await Promise.all([${ship}, isNew() && ${add}])`],
    ['in place of an error of the handler', `if (!isNew()) null.zip; await ${add}`],
  ])('is reported if it may be harmless: %s', async (_name, body) => {
    const { log } = await run(sagaOf(body));
    expect(log).toContain(
      'added begins in a try block that has failed, and whose catch has already run refund',
    );
  });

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
