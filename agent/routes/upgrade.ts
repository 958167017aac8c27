import { route, type AgentRoute } from './route.ts';

export interface UpgradeParts {
  readonly format: { finishUpgrade(): Promise<void> };
}

export function finishUpgradeRoute({ format }: UpgradeParts): AgentRoute {
  return route('admin', 'POST', '/tallship/upgrade/finish', async (exchange) => {
    await format.finishUpgrade();
    exchange.send(200, {});
  });
}
