using BenchmarkDotNet.Running;
using MailCluster.Benchmarks;

if (args is ["--help" or "-h"])
{
    Console.WriteLine("""
        Measures single components inside one process. Examples of the arguments:

          committer DIRECTORY 20 15 1024 10000    commits on SQLite
          postgres                                commits on PostgreSQL
          maildrop DIRECTORY 100000 10 1000       opening a POP3 mailbox of 100,000 messages
          trace DIRECTORY 1000000 7               recording and searching a million events of seven days
          --filter '*Grammar*' --job short --inProcess

        The last form runs BenchmarkDotNet, whose options follow. "--list flat" names its benchmarks.
        """);
}

if (args is ["committer", .. var rest])
{
    await CommitterMeasurement.RunAsync(rest);
    return;
}

if (args is ["postgres", .. var cluster])
{
    await PostgresMeasurement.RunAsync(cluster);
    return;
}

if (args is ["maildrop", .. var large])
{
    await MaildropMeasurement.RunAsync(large);
    return;
}

if (args is ["trace", .. var trace])
{
    await TraceMeasurement.RunAsync(trace);
    return;
}

BenchmarkSwitcher.FromAssembly(System.Reflection.Assembly.GetExecutingAssembly()).Run(args);
