// The bundled tsctl, which may run on the user's own Node. `launcher.ts` loads it.

if (Number.parseInt(process.versions.node) < 24) await import('./distribution/polyfills.ts');
await import('./main.ts');
