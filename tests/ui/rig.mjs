// The rig of the browser tests: real nodes, and pages that fail their test when they misbehave.
// README.md has an example.
import path from 'node:path';
import { LAUNCHERS, revealTransactions } from './browsers.mjs';
import { Cluster, DEADLINE_MS } from './cluster.mjs';
import { root } from './modules.mjs';

export { until } from './cluster.mjs';

/** The declared tests, each as {name, body}. run.mjs takes them after each file. */
export const declared = [];

/** Declares a test. `body` gets a Rig. */
export function test(name, body) {
    declared.push({ name, body });
}

// For a screenshot in Firefox, Playwright inserts a style element, which the page's policy refuses.
const restyledPages = new WeakSet();

/**
 * Saves build/ui/screenshots/NAME.png, or firefox/NAME.png there, and returns its path. `options` are Playwright's,
 * such as fullPage.
 */
export async function screenshot(page, name, options = {}) {
    const isFirefox = page.context().browser().browserType().name() === 'firefox';
    if (isFirefox) restyledPages.add(page);
    const file = path.join(root, 'build/ui/screenshots', isFirefox ? 'firefox' : '', `${name}.png`);
    await page.screenshot({ path: file, animations: 'disabled', ...options });
    return file;
}

/** Calls `report` with a line for each console error, exception, CSP violation and request to another origin. */
async function observe(page, report) {
    page.on('console', (message) => {
        if (message.type() === 'error') report(`console: ${message.text()} (${message.location().url})`);
    });
    page.on('pageerror', (error) => report(`exception: ${error.stack || error}`));
    page.on('crash', () => report('crash: the renderer ended'));
    page.on('request', (request) => {
        const url = new URL(request.url());
        const isOwn = request.isNavigationRequest() && request.frame() === page.mainFrame()
            ? /^(127\.0\.0\.1|localhost|.*\.test)$/.test(url.hostname)
            : url.origin === new URL(page.url()).origin;
        if (!isOwn) report(`foreign request: ${url}`);
    });
    await page.exposeFunction('reportViolation', (text) => report(`csp: ${text}`));
    await page.addInitScript(() => document.addEventListener('securitypolicyviolation',
        (event) => window.reportViolation(`${event.violatedDirective} ${event.blockedURI}`)));
}

/** A browser and the shared clusters, for tests that run one after the other. Each starts at its first use. */
export class Lane {
    #browser;
    #clusters = new Map();

    constructor(browserName) {
        this.browserName = browserName;
    }

    browser() {
        return this.#browser ??= LAUNCHERS[this.browserName]();
    }

    cluster(options) {
        return this.#clusters.getOrInsertComputed(JSON.stringify(options), () => new Cluster(options).start());
    }

    async release() {
        await Promise.allSettled([
            this.#browser?.then((browser) => browser.close()),
            ...this.#clusters.values().map(async (cluster) => (await cluster).destroy()),
        ]);
    }
}

/** The resources of one test. They are released when it ends. */
export class Rig {
    #lane;
    #pages = [];
    #ownClusters = [];
    #usedClusters = new Set();
    #problems = [];
    #allowed = [];
    #deferred = [];

    constructor(lane) {
        this.#lane = lane;
    }

    /** 'chromium' or 'firefox'. */
    get browserName() {
        return this.#lane.browserName;
    }

    /** Starts a cluster for this test alone: {nodes = 3, secure = false, settings = ''}. */
    cluster(options) {
        const cluster = new Cluster(options);
        this.#ownClusters.push(cluster);
        this.#usedClusters.add(cluster);
        return cluster.start();
    }

    /** The cluster of all tests that pass the same options. Keep to your own key prefix, and end no node. */
    async sharedCluster({ nodes = 3, secure = false, settings = '' } = {}) {
        const cluster = await this.#lane.cluster({ nodes, secure, settings });
        this.#usedClusters.add(cluster);
        return cluster;
    }

    /** A blank Playwright page with its own storage. `options` are those of a context: viewport, colorScheme. */
    async page(options = {}) {
        const context = await (await this.#lane.browser()).newContext({
            viewport: { width: 1280, height: 800 }, locale: 'en-US', timezoneId: 'UTC',
            ignoreHTTPSErrors: true, // each secure cluster has a CA of its own
            ...options,
        });
        context.setDefaultTimeout(DEADLINE_MS);
        const page = await context.newPage();
        this.#pages.push(page);
        if (this.browserName === 'firefox') await revealTransactions(page);
        await observe(page, (problem) => {
            if (!restyledPages.has(page) || !problem.includes('style-src-elem')) this.#problems.push(problem);
        });
        return page;
    }

    /** A page that shows the web page of `node`, at a fragment such as '#/keys'. */
    async open(node, fragment = '', options = {}) {
        const page = await this.page(options);
        await page.goto(`${node.url}/-/ui/${fragment}`);
        return page;
    }

    /** Problems that match a pattern do not fail this test. Chromium logs each 4xx, 5xx and broken connection. */
    allow(...patterns) {
        this.#allowed.push(...patterns);
    }

    /** Returns the problems so far that no pattern allows, and forgets them. */
    takeProblems() {
        return this.#problems.splice(0).filter((line) => !this.#allowed.some((pattern) => pattern.test(line)));
    }

    /** Saves a screenshot of each page, and returns lines that help to explain a failure. */
    async evidence(name) {
        const stem = `failed-${name.replace(/\W+/g, '-')}`;
        const shots = await Promise.allSettled(this.#pages.map((page, i) => screenshot(page, `${stem}-${i}`)));
        return [
            ...[...this.#usedClusters].map((cluster) => `${cluster.logs()}\nlogs: ${cluster.keepLogs()}`),
            ...this.takeProblems(),
            ...shots.map((shot) => `screenshot: ${shot.value ?? shot.reason.message}`),
            `repeat: make ui UI_BROWSER=${this.browserName} NAMED='^${name.replace(/[^\w ]/g, '.')}'`,
        ];
    }

    /** Calls `release` when the test has ended and its pages are closed. */
    defer(release) {
        this.#deferred.push(release);
    }

    async release() {
        await Promise.all(this.#pages.map((page) => page.context().close()));
        this.#deferred.forEach((release) => release());
        this.#ownClusters.forEach((cluster) => cluster.destroy());
    }
}
