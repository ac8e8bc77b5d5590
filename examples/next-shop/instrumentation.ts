/** Next.js calls this once when its server starts, and not during a build. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === 'nodejs') await import('./shop/agent.ts');
}
