// A reporter for node:test in the format of the other tests: a line for each, then `N passed, N failed`.
export default async function* report(events) {
    let passed = 0;
    let failed = 0;
    for await (const { type, data } of events) {
        if (type === 'test:pass') {
            passed++;
            yield `ok   ${data.name} (${(data.details.duration_ms / 1000).toFixed(1)} s)\n`;
        } else if (type === 'test:fail') {
            failed++;
            const error = data.details.error.cause ?? data.details.error;
            yield `FAIL ${data.name}\n${String(error.stack ?? error).replace(/^/gm, '     ')}\n`;
        } else if (type === 'test:diagnostic' && /^(Warning|Error):/.test(data.message)) {
            failed++; // an exception outside any test
            yield `FAIL ${data.message}\n`;
        }
    }
    if (failed > 0 || passed === 0) process.exitCode = 1;
    yield `${passed} passed, ${failed} failed\n`;
}
