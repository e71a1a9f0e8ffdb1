// Plays a customer's life from docs/billing.md, with the types that "npm run generate" writes to api.d.ts.
import createClient from "openapi-fetch";
import type { components, paths } from "./api.d.ts";

type Problem = components["schemas"]["ProblemDetails"];

const token = process.env.MAILCLUSTER_ADMIN_TOKEN;
if (!token) {
  throw new Error("Set MAILCLUSTER_ADMIN_TOKEN to a token of the host.");
}

const api = createClient<paths>({
  baseUrl: process.env.MAILCLUSTER_ADMIN_URL ?? "http://127.0.0.1:8080",
  headers: { Authorization: `Bearer ${token}` },
});

class ApiError extends Error {
  readonly code: Problem["code"];

  constructor(problem: Problem) {
    super(`${problem.status} ${problem.code}: ${problem.detail ?? problem.title}`);
    this.code = problem.code;
  }
}

type Result<T> = { response: Response } & ({ data: T; error?: never } | { data?: never; error: Problem });

/** Prints the warnings of a response. Returns its body, or throws for an error. */
async function ok<T>(call: Promise<Result<T>>): Promise<T> {
  const result = await call;
  if (!result.response.ok && !result.error?.code) {
    // A proxy has answered, perhaps without a body.
    throw new Error(`HTTP ${result.response.status}`);
  }
  if (result.error !== undefined) {
    throw new ApiError(result.error);
  }

  const warnings = result.response.headers.get("MailCluster-Warning");
  if (warnings) {
    console.log(`Warning: ${decodeURIComponent(warnings)}`);
  }
  return result.data;
}

// The tenant is named by its customer number.
const customer = "c1042";
const domain = "smith.example";
const administrator = `office@${domain}`;
const ofTenant = { path: { name: customer } };

async function definePlans(): Promise<void> {
  await ok(api.PUT("/admin/v1/plans/{name}", {
    params: { path: { name: "small" } },
    body: { maxUsers: "1", mailboxStorage: "2G", off: ["dav"] },
  }));
  await ok(api.PUT("/admin/v1/plans/{name}", {
    params: { path: { name: "large" } },
    body: { maxUsers: "20", mailboxStorage: "10G" },
  }));
}

async function order(): Promise<void> {
  await ok(api.PUT("/admin/v1/tenants/{name}", { params: ofTenant, body: { plan: "small" } }));
  const { pending } = await ok(api.PUT("/admin/v1/domains/{domain}", {
    params: { path: { domain } },
    body: { tenant: customer, requireProof: true },
  }));
  if (pending) {
    console.log(`Publish: ${pending.recordName} TXT "${pending.recordText}"`);

    // Nobody can publish a record under .example. For a real customer, wait for the webhook's "domain.verify" instead.
    await ok(api.POST("/admin/v1/pending-domains/{domain}/approve", { params: { path: { domain } } }));
  }

  await addUser(`ann@${domain}`, "plum kettle orbit");
  await ok(api.PUT("/admin/v1/administrators/{name}", {
    params: { path: { name: administrator } },
    body: { tenant: customer, role: "tenant-admin", password: "maple tunnel violin" },
  }));
}

async function addUser(address: string, password: string): Promise<void> {
  await ok(api.PUT("/admin/v1/users/{address}", { params: { path: { address } }, body: { password } }));
}

async function changePlan(plan: string): Promise<void> {
  await ok(api.PATCH("/admin/v1/tenants/{name}", { params: ofTenant, body: { plan } }));
}

async function addUserOrUpgrade(address: string, password: string): Promise<void> {
  try {
    await addUser(address, password);
  } catch (error) {
    if (!(error instanceof ApiError && error.code === "limit-reached")) {
      throw error;
    }

    console.log("The plan is full, so the customer gets the large one.");
    await changePlan("large");
    await addUser(address, password);
  }
}

async function lockUntilPaid(): Promise<void> {
  await ok(api.PUT("/admin/v1/tenants/{name}/lock", {
    params: ofTenant,
    body: { message: "Invoice 77 is overdue. Pay at billing.example.org." },
  }));
  const lock = await ok(api.GET("/admin/v1/tenants/{name}/lock", { params: ofTenant }));
  console.log(`Locked: ${lock.message}`);

  // The customer has paid.
  await ok(api.DELETE("/admin/v1/tenants/{name}/lock", { params: ofTenant }));
}

async function terminateAndUndo(): Promise<void> {
  const { restorableUntil } = await ok(api.PUT("/admin/v1/tenants/{name}/termination", { params: ofTenant }));
  console.log(`Terminated. It can be undone until ${restorableUntil}.`);

  // The name stays reserved, so a new order cannot inherit the old mail.
  const { error, response } = await api.PUT("/admin/v1/tenants/{name}", { params: ofTenant, body: { plan: "small" } });
  if (error?.code !== "terminated") {
    throw new Error(`Expected the error "terminated", but got HTTP ${response.status} ${error?.code ?? ""}`);
  }

  console.log("A new order is refused, so the customer gets the old tenant back.");
  await ok(api.DELETE("/admin/v1/tenants/{name}/termination", { params: ofTenant }));
}

async function printUsage(): Promise<void> {
  let query: { Tenant: string; After?: string } = { Tenant: customer };
  while (true) {
    const page = await ok(api.GET("/admin/v1/usage/days", { params: { query } }));
    for (const day of page.items) {
      console.log(`Usage on ${day.day}: ${day.users} users, ${(day.octets / 2 ** 30).toFixed(2)} GiB`);
    }

    if (page.next === null) {
      return;
    }
    query = { ...query, After: page.next };
  }
}

async function printLoginLink(): Promise<void> {
  const { link } = await ok(api.POST("/admin/v1/administrators/{name}/login-link", {
    params: { path: { name: administrator } },
  }));
  console.log(`Login link: ${link}`);
}

await definePlans();
await order();
await addUserOrUpgrade(`bob@${domain}`, "cedar pocket lantern");
await lockUntilPaid();
// This downgrade succeeds with a warning, because the tenant has more users than the small plan allows.
await changePlan("small");
await terminateAndUndo();
await printUsage();
await printLoginLink();
