require ["fileinto", "mailbox"];
if header :contains "Subject" "recorded" {
  fileinto :create "Recorded";
}
